import type { Surface } from "./surface.ts";
import { TypeReader } from "./type-reader.ts";

/** The type that defines each stored or logged format. Update an entry when its type moves. */
type Definitions = Record<string, readonly [file: string, name: string]>;

const definitions: Definitions = {
  "broker configuration": ["core/config/broker-config.ts", "BrokerConfig"],
  "state table rows": ["aws/dynamodb/rows.ts", "StoredRecords"],
  "control events": ["core/model/event-schema.ts", "WireEvent"],
  "drain requests": ["core/model/event-schema.ts", "WireDrainRequest"],
  "message headers": ["core/message/wire/header.ts", "Header"],
  "dead letters": ["core/message/dead-letter.ts", "DeadLetterReason"],
  "claim plans": ["aws/dynamodb/plan-format.ts", "StoredPlan"],
  "bridge state": ["core/jms-bridge/management/record.ts", "BridgeRecord"],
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

/** Describes every field and value that a format can have, however rarely it is written. */
export function readStoredTypes(checkout: string): Record<string, Surface> {
  return readTypes(checkout, definitions);
}

export function readStoredTypesSince03(checkout: string): Record<string, Surface> {
  return readTypes(checkout, definitionsSince03);
}

function readTypes(checkout: string, types: Definitions): Record<string, Surface> {
  const files = Object.values(types).map(([file]) => file);
  return TypeReader.run(checkout, files, (reader) => {
    const symbols = Object.entries(types).map(([format, [file, name]]) => {
      const symbol = reader.listExports(file).get(name);
      if (!symbol) throw new Error(`${file} does not export ${name}. Update its definition.`);
      reader.nameType(format, symbol);
      return { format, symbol };
    });
    const formats: Record<string, Surface> = {};
    for (const { format, symbol } of symbols) {
      formats[format] = {};
      reader.describeType(formats[format], "", symbol);
    }
    return formats;
  });
}
