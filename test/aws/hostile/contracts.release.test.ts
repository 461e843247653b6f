import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createAddressResolver } from "../../../aws/addresses.ts";
import { createPeerDemandReader } from "../../../aws/dynamodb/peer-demand.ts";
import { sha256 } from "../../support/hash.ts";
import { createFaultProxy, type FaultProxy } from "../../support/hostile/fault-proxy.ts";
import type { FaultName } from "../../support/hostile/faults.ts";
import { seed } from "../../support/seed.ts";
import { useEmulators, useEmulatorWorlds } from "../../support/worlds/emulator-world.ts";
import {
  createAuditFactory,
  createStateStoreFactory,
  createStateTable,
  emulatedDynamo,
  openStateStore,
} from "../../support/worlds/tables.ts";
import { buildAddressConfig, eu, us } from "../../support/worlds/world.ts";
import { auditContract } from "../contracts/audit.ts";
import { backlogContract } from "../contracts/backlog.ts";
import { countersContract } from "../contracts/counters.ts";
import { eventsContract } from "../contracts/events.ts";
import { fifoContract } from "../contracts/fifo.ts";
import { peerDemandContract } from "../contracts/peer-demand.ts";
import { probesContract } from "../contracts/probes.ts";
import { resourcesContract } from "../contracts/resources.ts";
import { senderContract } from "../contracts/sender.ts";
import { stateStoreContract } from "../contracts/state-store.ts";
import { subscriptionsContract } from "../contracts/subscriptions.ts";

interface FaultProfile {
  /** The faults under which the contract must hold. */
  readonly under: readonly FaultName[];
  /** AWS restrictions that these adapters must never trigger. */
  readonly never?: readonly FaultName[];
}

/**
 * Runs a contract suite with injected faults. Each call succeeds within the SDK's attempts, as the
 * contracts assume. Lost responses that duplicate a message are tested in adapters.release.test.ts.
 */
function runWithFaults(
  { under, never = [] }: FaultProfile,
  contract: (layer: FaultProxy) => unknown,
) {
  return describe(`with injected faults (seed ${seed})`, () => {
    const layer = createFaultProxy({ seed, sparesLastAttempt: true });
    beforeAll(() =>
      layer.enableFaults(
        Object.fromEntries([
          ...under.map((fault) => [fault, 0.05]),
          ...never.map((fault) => [fault, 1]),
        ]),
      ),
    );
    afterAll(() => layer.disableFaults());
    contract(layer);
    test(
      [
        ...under.map((fault) => `${fault} occurred`),
        ...never.map((fault) => `no ${fault} occurred`),
      ].join(", "),
      () => {
        expect(layer.listUnusedFaults()).toEqual(never);
      },
    );
  });
}

runWithFaults({ under: ["throttling", "lost-responses"] }, (layer) =>
  stateStoreContract("DynamoDB", createStateStoreFactory(useEmulators(layer))),
);

runWithFaults({ under: ["throttling", "lost-responses"] }, (layer) =>
  auditContract("DynamoDB", createAuditFactory(useEmulators(layer))),
);

runWithFaults({ under: ["throttling"] }, (layer) =>
  countersContract("DynamoDB", createStateStoreFactory(useEmulators(layer))),
);

runWithFaults({ under: ["throttling", "lost-responses"] }, (layer) => {
  const emulators = useEmulators(layer);
  let opened = 0;
  peerDemandContract("DynamoDB", async () => {
    const where = createAddressResolver(buildAddressConfig(us, `n${++opened}`), sha256);
    const table = where.brokerOf(eu)?.stateTable ?? "";
    const dynamo = emulatedDynamo(emulators());
    await createStateTable(emulatedDynamo(emulators().direct), table);
    const peers = createPeerDemandReader(
      async () => where,
      () => dynamo,
    );
    return { published: openStateStore(dynamo, table, () => 1), peers };
  });
});

runWithFaults({ under: ["throttling", "lost-responses"] }, (layer) =>
  resourcesContract("AWS resources", useEmulatorWorlds(layer)),
);

runWithFaults(
  { under: ["throttling"], never: ["empty-bodies", "fifo-delays", "eleventh-attributes"] },
  (layer) => eventsContract("AWS events", useEmulatorWorlds(layer)),
);

// These calls make one attempt, so no retry could recover from a failed call.
runWithFaults({ under: [], never: ["empty-bodies"] }, (layer) =>
  probesContract("AWS probes", useEmulatorWorlds(layer)),
);

runWithFaults({ under: ["throttling"], never: ["bad-receipts"] }, (layer) =>
  backlogContract("SQS queues", useEmulatorWorlds(layer)),
);

runWithFaults({ under: ["throttling"], never: ["missing-endpoints"] }, (layer) =>
  subscriptionsContract("AWS subscriptions", useEmulatorWorlds(layer)),
);

runWithFaults(
  { under: ["throttling"], never: ["fifo-delays", "fifo-names", "fifo-endpoints"] },
  (layer) => fifoContract("SQS queues and SNS topics (on fauxqs)", useEmulatorWorlds(layer)),
);

// Throttling causes a retry, which turns "missing" into in doubt. See adapters.release.test.ts.
runWithFaults({ under: [], never: ["empty-bodies", "fifo-delays"] }, (layer) =>
  senderContract("SQS and SNS targets", useEmulatorWorlds(layer)),
);
