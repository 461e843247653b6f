import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { DOMParser } from "@xmldom/xmldom";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { listFaults } from "../../core/config/parse.ts";
import { createDirectory } from "../run-cli.ts";
import { runInProcess } from "../run-in-process.ts";
import { brokerWithConnector, fixtureDirectory, importXml, readFixture } from "./support.ts";

const fixtures = readdirSync(fixtureDirectory, { recursive: true, encoding: "utf8" }).filter(
  (name) => name.endsWith(".xml"),
);

describe.for(fixtures)("%s", (name) => {
  const text = readFixture(name);

  test("gives a valid network without secrets", () => {
    const result = importXml(text);
    expect(listFaults(result.network)).toEqual([]);
    expect(JSON.stringify(result)).not.toMatch(/changeit|ENC\(/);
  });

  test("gives the same result with other encodings, line ends and prefixes", () => {
    const prefixed = text
      .replace(/<(\/?)(?:amq:)?(?=\w)/g, "<$1x:")
      .replace(/<x:[\w-]+/g, '$& xmlns:x="urn:x"');
    const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
    const variants = [
      `\ufeff${text}`,
      utf16,
      Buffer.from(utf16).swap16(),
      text.replaceAll("\n", "\r\n"),
      text.replaceAll("\n", "\r"),
      prefixed,
    ];
    const expected = importXml(text);
    for (const variant of variants) expect(importXml([variant])).toEqual(expected);
  });
});

test.for([
  ["is empty", " "],
  ["is a WildFly command script", readFixture("jms-bridge/11-cli-batch.cli")],
  ["over the limit of 1 MiB", `<broker/>${" ".repeat(1024 * 1024)}`],
  ["nested at most 100 deep", "<a>".repeat(101) + "</a>".repeat(101)],
  ["a.xml:2: the XML is not well-formed", "<broker>\n<plugins></broker>"],
  ["Found no ActiveMQ Classic broker", "<project/>"],
] as const)("refuses a file with the message: %s", ([message, text]) => {
  expect(() => importXml(text)).toThrow(message);
});

test("does not resolve an external entity", () => {
  const url = pathToFileURL(join(createDirectory({ "part.xml": "<broker/>" }), "part.xml"));
  const text = `<!DOCTYPE beans [<!ENTITY part SYSTEM "${url}">]><beans>&part;</beans>`;
  expect(() => importXml(text)).toThrow("never resolved");
});

test.for(["<broker password=s3cret/>", '<broker password="a&s3cret;"/>'])(
  "does not quote the password in %s",
  (text) => {
    expect(() => importXml(text)).toThrow(/^a.xml:1(?!.*s3cret)/);
  },
);

test.for(["tcp://user:s3cret@b:1", "tcp://user:a,@s3cret@b:1", "tcp://b:1?password=a@s3cret"])(
  "reads only the address from %s",
  (url) => {
    const result = importXml(brokerWithConnector(`uri="static:(${url})"`));
    expect(Object.keys(result.network.brokers)).toEqual(["a", "b"]);
    expect(JSON.stringify(result)).not.toContain("s3cret");
  },
);

test("the command writes a file that passes check, and does not overwrite it", async () => {
  const xml = brokerWithConnector('uri="static:(tcp://%%EU%%:1)"').replace(
    "</broker>",
    '<transportConnector uri="stomp://0.0.0.0:7"/>$&',
  );
  const cwd = createDirectory({ "us.xml": xml });
  const flags = ["--set", "EU=10.0.0.7", "--peer", "10.0.0.7=eu", "--region", "eu=eu-west-1"];
  const imported = await runInProcess(["import", "us.xml", ...flags], { cwd });
  expect(imported.stdout).toMatch(/2 +carried +networkConnector: connector NC from us to eu/);
  expect(imported.stdout).toContain("\n  spanmq gateway --broker us --stomp-port 7\n");
  expect(await runInProcess(["check"], { cwd })).toMatchObject({ code: 0 });
  const again = await runInProcess(["import", "us.xml"], { cwd });
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining("--force") });
  expect(readFileSync(join(cwd, "network.jsonc"), "utf8")).toContain("eu-west-1");
});

function withQueue(start: string, bytes: string) {
  const queue = `<destinations>\n<queue physicalName="${bytes}"/></destinations>`;
  return [Buffer.from(`${start}<broker>${queue}</broker>`, "latin1")];
}

test.for([
  ["", "\xc3\xbc", "ü"],
  ['<?xml version="1.0" encoding="windows-1252"?>', "\xfc\x80", "ü€"],
  ['<?xml version="1.0" encoding="windows-1250"?>', "\xb3\xf3d\x9f", "łódź"],
  ['<?xml version="1.0" encoding="windows-1251"?>', "\xcc\xee", "Мо"],
] as const)("reads a name in a file that starts with '%s'", ([start, bytes, name]) => {
  expect(importXml(withQueue(start, bytes)).network.brokers.a?.queues).toEqual([name]);
});

test.for([
  ["", "\xc3\xbc"],
  ['<?xml version="1.0"?>', "\xc3\xbc"],
  ['<?xml version="1.0" encoding="windows-1252"?>', "\xfc"],
] as const)("ignores HTML's charset in a file that starts with '%s'", ([start, bytes]) => {
  const queue = `<destinations><queue physicalName="${bytes}"/></destinations>`;
  const xml = `${start}<beans><meta charset="koi8-r"/><broker>${queue}</broker></beans>`;
  expect(importXml([Buffer.from(xml, "latin1")]).network.brokers.a?.queues).toEqual(["ü"]);
});

test.for(["", '<?xml version="1.0" encoding="UTF-8"?>', '<?xml version="1.0" encoding="none"?>'])(
  "refuses Windows-1250 in a file that starts with '%s'",
  (start) => {
    expect(() => importXml(withQueue(start, "\xb3\xf3d\x9f"))).toThrow(
      /^a.xml:2: .* save the file as UTF-8/,
    );
  },
);

describe("large input", () => {
  const repeat = (count: number, write: (index: number) => string) =>
    Array.from({ length: count }, (_, index) => write(index)).join("");

  test.for([
    ["CloudFormation resources", "destinations", '<queue physicalName="q#"/>', "queues"],
    ["at most 200", "virtualDestinations", '<virtualTopic name="v#.>"/>', "virtualDestinations"],
  ] as const)("writes the file and the report despite the limit of %s", async (row) => {
    const [limit, list, element, key] = row;
    const elements = repeat(250, (index) => element.replace("#", String(index)));
    const cwd = createDirectory({ "a.xml": `<broker><${list}>${elements}</${list}></broker>` });

    const { code, stdout, stderr } = await runInProcess(["import", "a.xml"], { cwd });

    expect(code).toBe(1);
    expect(stderr).toMatch(new RegExp(`correct network.jsonc .*${limit}`, "s"));
    expect(stdout).toContain("250 carried over");
    const { brokers } = JSON.parse(readFileSync(join(cwd, "network.jsonc"), "utf8"));
    expect(brokers.a[key]).toHaveLength(250);
  });

  const doctype = '<!DOCTYPE a [<!ENTITY x "<!--">]>';

  test.for(["", doctype])("refuses deep nesting after %j before it parses the file", (start) => {
    const parse = vi.spyOn(DOMParser.prototype, "parseFromString");
    onTestFinished(() => parse.mockRestore());
    const text = start + repeat(10_000, (index) => `<a xmlns:p${index}="u" b='/>'>\n`);

    expect(() => importXml(text)).toThrow("a.xml:101: elements may be nested at most 100 deep");
    expect(parse).not.toHaveBeenCalled();
  });

  test("does not count siblings, comments or CDATA as nesting", () => {
    const tags = "<a>".repeat(200);
    const content = `<!-- ${tags} --><![CDATA[${tags}]]><?x ${tags}?>${'<b c=">"/><b></b>'.repeat(200)}`;
    const text = `<broker>${"<a>".repeat(98)}${content}${"</a>".repeat(98)}</broker>`;

    expect(importXml(text).problems).toEqual([]);
  });

  test("splits twice as many filters for twice as many policies", () => {
    const [few = 0, many = 0] = [300, 600].map((count) => {
      const policies = repeat(
        count,
        (index) => `<policyEntry queue="a${index}.>"/><redeliveryPolicy queue="b${index}"/>`,
      );
      const split = vi.spyOn(String.prototype, "split");
      onTestFinished(() => split.mockRestore());
      split.mockClear();
      const { problems } = importXml(`<broker>${policies}</broker>`);
      expect(problems.join()).toContain("bytes of configuration");
      return split.mock.calls.length;
    });
    expect(many / few).toBeLessThan(2.2);
  });

  test.for([
    ["500 brokers", (connector: number, peer: number) => `p${connector}x${peer}`],
    ["2000 connectors", (_connector: number, peer: number) => `p${peer}`],
  ] as const)("stops at the first of over %s", ([limit, getHost]) => {
    const connectors = repeat(30, (connector) => {
      const urls = repeat(100, (peer) => `,tcp://${getHost(connector, peer)}:1`).slice(1);
      return `<networkConnector name="c${connector}" uri="static:(${urls})"/>`;
    });
    expect(() => importXml(`<broker>${connectors}</broker>`)).toThrow(`name over ${limit}.`);
  });
});
