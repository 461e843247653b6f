import { test } from "vitest";
import { keepInCiIf } from "../support/release-only.ts";
import { clientNames, startFailoverApplication } from "./support/failover.ts";

test.for(clientNames)(
  "%s follows a planned promotion",
  { timeout: 300_000 },
  async (client, { skip }) => {
    keepInCiIf(client === "Qpid JMS", skip);
    const { promotePlanned, expectConsumerAt } = await startFailoverApplication(client);
    await promotePlanned("us", "eu");
    await expectConsumerAt("eu");
  },
);
