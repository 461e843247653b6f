import { expect, test } from "vitest";
import { parseValidNetwork } from "./parse.ts";

function suggest(redeliveryPolicy: object) {
  const destinationPolicies = [{ destination: "queue://jobs", redeliveryPolicy }];
  return parseValidNetwork({
    network: "shop",
    defaults: { policy: { redeliveryPolicy } },
    brokers: { us: { region: "us-east-1", destinationPolicies } },
  }).backOffSuggestions;
}

test("prints the delays of each policy that loses the default back-off", () => {
  expect(suggest({ maximumRedeliveries: 10 })).toEqual([
    expect.stringMatching(
      /^defaults.policy.redeliveryPolicy .* 1 s \(10 s in all\). Add "useExponentialBackOff": true for 1 s, 5 s, 25 s, 2 min, 10 min, 52 min, 4 h, 12 h/,
    ),
    expect.stringContaining("brokers.us.destinationPolicies[0].redeliveryPolicy"),
  ]);
});

test.for([
  { maximumRedeliveries: 1 },
  { useExponentialBackOff: false },
  { useExponentialBackOff: true },
  { redeliveryDelay: 5_000 },
])("suggests nothing for %j", (policy) => {
  expect(suggest(policy)).toBeUndefined();
});
