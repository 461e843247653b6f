import {
  type EventSourceMappingConfiguration,
  type LambdaClient,
  paginateListEventSourceMappings,
  UpdateEventSourceMappingCommand,
} from "@aws-sdk/client-lambda";
import { relayNameSuffix } from "../../core/config/relay.ts";
import { getEventSourceId, isConsumerQueue } from "../../core/destination/consumer-queues.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import type { EventSourceMappings, QueueMapping } from "../../core/ports/mappings.ts";
import type { AddressResolver } from "../addresses.ts";
import { sha256 } from "../crypto/keys.ts";
import { ignoreNotFound } from "../errors.ts";

interface MappingsOptions {
  readonly addressResolver: () => Promise<AddressResolver>;
  readonly lambda: LambdaClient;
  readonly onError: (error: unknown) => void;
}

const listingTimeoutMs = 20_000;
const activeStates: Readonly<Record<string, QueueMapping["state"]>> = {
  Enabled: "enabled",
  Enabling: "updating",
  Updating: "updating",
};

/** Lists all of the region's mappings, 100 per call. That takes fewer calls than one per queue. */
export function createEventSourceMappings({
  addressResolver,
  lambda,
  onError,
}: MappingsOptions): EventSourceMappings {
  return {
    async setEnabled(UUID, Enabled) {
      const command = new UpdateEventSourceMappingCommand({ UUID, Enabled });
      try {
        await lambda.send(command).catch(ignoreNotFound);
        return true;
      } catch (error) {
        onError(error);
        return false;
      }
    },
    list: async (queues) => {
      const all = await listAllMappings(lambda).catch(onError);
      if (!all) return undefined;
      const { own } = await addressResolver();
      const keys = new Map(
        queues.map((queue) => [own.destinationArn(queue), toDestinationKey(queue)]),
      );
      const mappings = all.flatMap(({ EventSourceArn = "", State = "" }) => {
        const queue = keys.get(EventSourceArn);
        const state = activeStates[State];
        return queue && state ? [{ queue, state }] : [];
      });
      const consuming = all.filter(({ EventSourceArn = "" }) =>
        isConsumerQueue(own, EventSourceArn),
      );
      const reported = consuming.filter((each) => !ignoresFailures(each));
      return {
        mappings,
        unreportedSources: consuming.filter(ignoresFailures).flatMap(listSourceIds).sort(),
        reportedSources: reported.flatMap(listSourceIds).sort(),
      };
    },
  };
}

/** Lambda returns an empty list without `ReportBatchItemFailures`. The emulator returns no list. */
export function ignoresFailures(mapping: EventSourceMappingConfiguration): boolean {
  return mapping.FunctionResponseTypes?.length === 0;
}

/** A relay has a second id, for its target, which knows only the queue. */
function listSourceIds(mapping: EventSourceMappingConfiguration): string[] {
  const name = mapping.FunctionArn?.split(":")[6] ?? "";
  const names = name.endsWith(relayNameSuffix) ? [name, relayNameSuffix] : [name];
  return names.map((each) => getEventSourceId(each, mapping.EventSourceArn ?? "", sha256));
}

export async function listAllMappings(
  client: LambdaClient,
): Promise<EventSourceMappingConfiguration[]> {
  const deadline = { abortSignal: AbortSignal.timeout(listingTimeoutMs) };
  const mappings: EventSourceMappingConfiguration[] = [];
  for await (const page of paginateListEventSourceMappings({ client, pageSize: 100 }, {}, deadline))
    mappings.push(...(page.EventSourceMappings ?? []));
  return mappings;
}
