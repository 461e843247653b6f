import { join } from "node:path";
import { listVersionsSince, type Version } from "../../support/release.ts";
import { Compiler, listExportedTypes } from "./compiler.ts";
import { describeData } from "./data-shape.ts";
import type { Surface } from "./surface.ts";

/** The type that defines each stored or logged format. Update an entry when its type moves. */
type Definitions = Record<string, readonly [file: string, name: string]>;

const definitions: Definitions = {
  "broker configuration": ["core/config/broker-config.ts", "BrokerConfig"],
  "state table rows": ["aws/dynamodb/rows.ts", "StoredRecords"],
  "control events": ["core/model/event-schema.ts", "WireEvent"],
  "drain requests": ["core/model/event-schema.ts", "WireDrainRequest"],
  "message headers": ["core/message/wire/header.ts", "Header"],
  "dead letters": ["core/message/formats/dead-letter.ts", "DeadLetterReason"],
  "claim plans": ["aws/dynamodb/plan-format.ts", "StoredPlan"],
  "bridge state": ["core/jms-bridge/record.ts", "BridgeRecord"],
  "bridge counters": ["core/jms-bridge/state.ts", "BridgeCounters"],
  "dispatch logs": ["functions/telemetry/broker.ts", "LoggedStep"],
  "bridge logs": ["functions/telemetry/bridge.ts", "LoggedTransfer"],
  "bridge retry logs": ["functions/telemetry/bridge.ts", "LoggedRetry"],
};

const definitionsSince03: Definitions = {
  "journal segments": ["core/standby/layout.ts", "SegmentRecord"],
  "journal pages": ["core/standby/layout.ts", "Page"],
  "open journal pages": ["core/standby/layout.ts", "OpenPage"],
  "journal indexes": ["core/standby/layout.ts", "QueueIndex"],
  receipts: ["core/standby/entries.ts", "Receipt"],
  "job requests": ["core/standby/jobs.ts", "JobRequest"],
};

const definitionsSince04: Definitions = {
  "journal subscriptions": ["core/standby/subscriptions.ts", "KnownSubscriptions"],
};

const definitionsSince05: Definitions = {
  "pending outputs": ["client/connection/commit-store.ts", "PendingOutputs"],
};

const definitionsSince012: Definitions = {
  "late journal entries": ["core/standby/layout.ts", "LateEntries"],
};

const definitionsSince013: Definitions = {
  "dead letter sources": ["core/message/formats/dead-letter-source.ts", "DeadLetterSource"],
};

const definitionsSince014: Definitions = {
  "topic surveys": ["core/standby/survey.ts", "Survey"],
};

interface TypeGroup {
  readonly fixture: string;
  /** The first release that has these types. */
  readonly since: Version;
  readonly types: Definitions;
}

const groups: readonly TypeGroup[] = [
  { fixture: "stored-types", since: "0.2", types: definitions },
  { fixture: "0.3-stored-types", since: "0.3", types: definitionsSince03 },
  { fixture: "0.4-stored-types", since: "0.4", types: definitionsSince04 },
  { fixture: "0.5-stored-types", since: "0.5", types: definitionsSince05 },
  { fixture: "0.12-stored-types", since: "0.12", types: definitionsSince012 },
  { fixture: "0.13-stored-types", since: "0.13", types: definitionsSince013 },
  { fixture: "0.14-stored-types", since: "0.14", types: definitionsSince014 },
];

export function listTypeGroups(version: Version): TypeGroup[] {
  return groups.filter(({ since }) => listVersionsSince(since).includes(version));
}

/** Describes every field and value that a format can have, however rarely it is written. */
export function readStoredTypes(checkout: string, { types }: TypeGroup): Record<string, Surface> {
  using compiler = new Compiler();
  const project = compiler.open(Object.values(types).map(([file]) => join(checkout, file)));
  const formats = Object.entries(types).map(([format, [file, name]]) => {
    const symbol = listExportedTypes(project, join(checkout, file)).get(name);
    if (!symbol) throw new Error(`${file} does not export ${name}. Update its definition.`);
    return { format, type: project.checker.getDeclaredTypeOfSymbol(symbol) };
  });
  const names = new Map(formats.map(({ format, type }) => [type.id, format]));
  return Object.fromEntries(
    formats.map(({ format, type }) => [format, describeData(project.checker, [type], names)]),
  );
}
