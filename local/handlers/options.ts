import { statSync } from "node:fs";
import { resolve } from "node:path";
import * as z from "zod";
import type { Network } from "../../core/config/network.ts";
import {
  createDeclarationValidator,
  destinationSchema,
} from "../../core/config/schema/destination-text.ts";
import {
  type Destination,
  normalizeScheme,
  toDestination,
} from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";

/** An application's Lambda function, which a local network connects as `addConsumer` does. */
export interface LocalHandler {
  /** The broker that owns the queue or topic. */
  readonly broker: string;
  /**
   * A queue or topic, such as `queue://orders.new`, which the broker's stack then declares. A durable
   * subscription from the broker's `consumers` is `subscription://clientID:subscriptionName`.
   */
  readonly destination: string;
  /** The path of a file that this version of Node.js can import, from the working directory. */
  readonly module: string;
  /** The name under which the module exports the function. @default "handler" */
  readonly export?: string;
  /**
   * The function's timeout, from 1 to 1,800. It raises a queue's visibility timeout to six times
   * this.
   * @default 10
   */
  readonly timeoutSeconds?: number;
  /** Not for a topic: the maximum number of messages per invocation. @default 10, or 1 for FIFO */
  readonly batchSize?: number;
  /** How long a batch is collected, up to 300. A `batchSize` above 10 needs it. @default 0 */
  readonly maxBatchingWindowSeconds?: number;
  /**
   * Not for a topic: whether the handler uses SpanMQ's middleware and counts its own failures, as a
   * `SpanMqFunction` does.
   * @default - that of the entry in the broker's `consumers`, or else false
   */
  readonly countsFailures?: boolean;
  /** Whether Lambda stops the function after 16 invocations in one chain. @default "Terminate" */
  readonly recursiveLoop?: "Allow" | "Terminate";
  /** Variables in addition to those of this process and the local network. */
  readonly environment?: Readonly<Record<string, string>>;
}

const subscriptionScheme = "subscription://";

const handlerSchema = z.strictObject({
  broker: z.string(),
  destination: z.string(),
  module: z.string().min(1),
  export: z.string().min(1).default("handler"),
  timeoutSeconds: z.int().min(1).max(1_800).default(10),
  batchSize: z.int().min(1).optional(),
  maxBatchingWindowSeconds: z.int().min(0).max(300).optional(),
  countsFailures: z.boolean().optional(),
  recursiveLoop: z.enum(["Allow", "Terminate"]).default("Terminate"),
  environment: z.record(z.string(), z.string()).default({}),
});

export interface CheckedHandler extends Omit<z.output<typeof handlerSchema>, "destination"> {
  readonly destination: Destination | { readonly kind: "subscription"; readonly name: string };
  readonly region: string;
  /** Names the handler in errors and output. */
  readonly label: string;
  /** The function's name, which is unique in the network. */
  readonly functionName: string;
}

/** A handler's options are invalid, or its module cannot be loaded. */
export class HandlerError extends Error {
  override readonly name = "HandlerError";
}

/** Finds the mistakes that show without building the stacks or loading the modules. */
export function checkHandlers(
  handlers: readonly LocalHandler[],
  network: Network,
): CheckedHandler[] {
  const parsed = z.array(handlerSchema).safeParse(handlers);
  if (!parsed.success)
    throw new HandlerError(`invalid handlers:\n${z.prettifyError(parsed.error)}`);
  return parsed.data.map((handler, index) => {
    const label = `${handler.module}#${handler.export}`;
    const module = resolve(handler.module);
    const text = normalizeScheme(handler.destination);
    const broker = network.brokers.find(({ id }) => id === handler.broker);
    if (!broker) {
      const known = network.brokers.map(({ id }) => id).join(", ");
      throw new HandlerError(
        `handler ${label}: there is no broker ${handler.broker}: use one of ${known}`,
      );
    }
    const problem = findDestinationProblem(text, handler) ?? findFileProblem(module);
    if (problem) throw new HandlerError(`handler ${label}: ${problem}`);
    const functionName = `local-handler-${index + 1}`;
    return {
      ...handler,
      module,
      label,
      functionName,
      region: broker.region,
      destination: text.startsWith(subscriptionScheme)
        ? { kind: "subscription", name: text.slice(subscriptionScheme.length) }
        : toDestination(text),
    };
  });
}

function findDestinationProblem(
  text: string,
  { batchSize, maxBatchingWindowSeconds, countsFailures }: z.output<typeof handlerSchema>,
): string | undefined {
  if (text.startsWith(subscriptionScheme)) return undefined;
  const kind = text.startsWith("topic://") ? "topic" : "queue";
  const { error } = destinationSchema(createDeclarationValidator(kind)).safeParse(text);
  if (error) return `the destination ${error.issues[0]?.message}`;
  if (kind === "queue" && maxBatchingWindowSeconds && isFifo(toDestination(text)))
    return "a handler has no batching window for a FIFO queue: remove maxBatchingWindowSeconds";
  if (kind === "queue") return undefined;
  if (isFifo(toDestination(text)))
    return `SNS cannot invoke a function for a FIFO topic: use ${subscriptionScheme}CLIENT_ID:NAME`;
  if (countsFailures)
    return `Lambda retries a topic's function: remove countsFailures, or use ${subscriptionScheme}CLIENT_ID:NAME`;
  return batchSize === undefined && maxBatchingWindowSeconds === undefined
    ? undefined
    : "SNS delivers one message at a time: remove batchSize and maxBatchingWindowSeconds";
}

function findFileProblem(path: string): string | undefined {
  if (statSync(path, { throwIfNoEntry: false })?.isFile()) return undefined;
  return `there is no file ${path}: give the path with its extension, from the working directory`;
}
