import { expect } from "vitest";
import { defineNetwork } from "../../../core/index.ts";
import manifest from "../../../package.json" with { type: "json" };

export const network = defineNetwork({
  network: "orders",
  brokers: {
    us: { region: "us-east-1", consumers: [{ destination: "queue://receipts" }] },
    eu: { region: "eu-west-1" },
  },
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "mail",
      source: { broker: "us", destination: "queue://outbox" },
      target: { broker: "eu", destination: "queue://inbox" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
});

export const oldestNode =
  manifest.engines.node.match(/\d+\.\d+\.\d+/)?.[0] ?? expect.fail("no engines");
export const synth = ["cdk", "synth", "--quiet", "--no-notices", "--no-lookups"];
