import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, test } from "vitest";
import { listFaults } from "../../core/config/parse.ts";
import { createDirectory, runCli } from "../run-cli.ts";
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
      Buffer.from(`${text}<!-- é -->`, "latin1"),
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
  const cwd = createDirectory({ "us.xml": brokerWithConnector('uri="static:(tcp://%%EU%%:1)"') });
  const flags = ["--set", "EU=10.0.0.7", "--peer", "10.0.0.7=eu", "--region", "eu=eu-west-1"];
  const imported = await runCli(["import", "us.xml", ...flags], { cwd });
  expect(imported.stdout).toMatch(/2 +carried +networkConnector: connector NC from us to eu/);
  expect(await runCli(["check"], { cwd })).toMatchObject({ code: 0 });
  const again = await runCli(["import", "us.xml"], { cwd });
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining("--force") });
  expect(readFileSync(join(cwd, "network.jsonc"), "utf8")).toContain("eu-west-1");
});
