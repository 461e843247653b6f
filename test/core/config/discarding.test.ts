import { describe, expect, test } from "vitest";
import { aNetwork, listFaults } from "./parse.ts";

const limit = { redeliveryPolicy: { maximumRedeliveries: 3 } };
const discards = { deadLetterStrategy: { discarding: {} } };
const keeps = { deadLetterStrategy: { sharedDeadLetterStrategy: {} } };
const inShared = "defaults.policy.deadLetterStrategy";
const inDefaults = "defaults.destinationPolicies.0.deadLetterStrategy";
const atUs = "brokers.us.destinationPolicies.0.deadLetterStrategy";

/** The keys of `defaults.policy`, and the entries of `defaults` and of the broker us. */
interface Policies {
  readonly policy?: object;
  readonly shared?: readonly object[];
  readonly own?: readonly object[];
}

function aFile({ policy, shared = [], own = [] }: Policies, rest: object = {}) {
  const toEntries = (list: readonly object[]) =>
    list.map((keys) => ({ destination: "queue://jobs", ...keys }));
  const defaults = { ...(policy && { policy }), destinationPolicies: toEntries(shared) };
  return aNetwork({ destinationPolicies: toEntries(own) }, { defaults, ...rest });
}

function listRefusedPaths(file: object): (string | undefined)[] {
  return listFaults(file).map((fault) => /^`(.*?)` .*: discards failed messages/.exec(fault)?.[1]);
}

describe.for([
  { discarding: {} },
  { sharedDeadLetterStrategy: { processNonPersistent: false } },
  { individualDeadLetterStrategy: { processNonPersistent: false } },
])("the strategy %j", (deadLetterStrategy) => {
  const keys = { deadLetterStrategy };

  test.for<[string, Policies]>([
    [inShared, { policy: keys }],
    [inDefaults, { shared: [keys] }],
    [atUs, { own: [keys] }],
  ])("is refused once at %s, unless the file has an edition", ([path, policies]) => {
    expect(listRefusedPaths(aFile(policies))).toEqual([path]);
    expect(listFaults(aFile(policies, { edition: 2027 }))).toEqual([]);
  });
});

const catchAlls = ["queue://>", "topic://>"].map((destination) => ({ destination, ...limit }));

test.for<[string, Policies, string[]]>([
  ["a limit beside the strategy", { own: [{ ...discards, ...limit }] }, []],
  ["a limit in defaults.policy", { policy: limit, shared: [discards], own: [discards] }, []],
  [
    "no limit, stated",
    { policy: { ...discards, redeliveryPolicy: { maximumRedeliveries: -1 } } },
    [],
  ],
  ["an empty redeliveryPolicy", { own: [{ ...discards, redeliveryPolicy: {} }] }, []],
  ["a limit in every entry", { policy: discards, shared: catchAlls }, []],
  ["a limit in some entries", { policy: discards, shared: catchAlls.slice(1) }, [inShared]],
  [
    "an entry that inherits the strategy",
    { policy: discards, shared: catchAlls, own: [{}] },
    [inShared],
  ],
  [
    "an entry that replaces the strategy",
    { policy: discards, shared: catchAlls, own: [keeps] },
    [],
  ],
  ["a limit only in a wider entry", { shared: catchAlls, own: [discards] }, [atUs]],
  ["a limit only in the replaced entry", { shared: [limit], own: [discards] }, [atUs]],
  ["an entry that only one broker replaces", { shared: [discards], own: [keeps] }, [inDefaults]],
  ["a strategy that keeps failed messages", { policy: keeps }, []],
  [
    "a strategy that drops only expired messages",
    { policy: { deadLetterStrategy: { sharedDeadLetterStrategy: { processExpired: false } } } },
    [],
  ],
  [
    "a strategy in each place",
    { policy: discards, shared: [discards], own: [discards] },
    [atUs, inShared, inDefaults],
  ],
])("with %s", ([, policies, paths]) => {
  expect(listRefusedPaths(aFile(policies))).toEqual(paths);
});

test("accepts an entry of `defaults` that every broker replaces", () => {
  const brokers = { us: { region: "us-east-1", destinationPolicies: [{ destination: "jobs" }] } };
  expect(listFaults(aFile({ shared: [discards] }, { brokers }))).toEqual([]);
});

describe("beside a link's standby", () => {
  const links = [{ link: "us <-> eu", standby: "sync" }];
  const exempt = { standby: false, ...keeps, ...limit };
  // The exemption adds a copy of this entry for its dead-letter queue.
  const wide = { destination: "queue://>", ...discards };

  test("names an entry once", () => {
    expect(listRefusedPaths(aFile({ own: [wide, exempt] }, { links }))).toEqual([atUs]);
  });

  test("accepts an entry that has a limit", () => {
    expect(listFaults(aFile({ own: [{ ...wide, ...limit }, exempt] }, { links }))).toEqual([]);
  });
});

test("accepts each policy that the error gives", () => {
  const [fault = ""] = listFaults(aFile({ own: [discards] }));
  const remedies = fault.match(/"redeliveryPolicy": \{.*?\}/g) ?? [];
  expect(remedies).toHaveLength(2);
  for (const remedy of remedies) {
    const file = aFile({ own: [{ ...discards, ...JSON.parse(`{${remedy}}`) }] });
    expect(listFaults(file)).toEqual([]);
  }
});
