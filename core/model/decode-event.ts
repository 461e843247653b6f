import * as z from "zod";
import { splitComposite } from "../destination/composite.ts";
import { parseDestination, toDestination } from "../destination/destination.ts";
import { maxDurableIdLength } from "../destination/durable-queue.ts";
import { helloSchema } from "../message/probe.ts";
import { parseJson } from "../message/wire/text.ts";
import type { ControlEvent } from "./events.ts";

const nonEmptyString = z.string().min(1);
const destinationKey = nonEmptyString.refine(
  (value) => !("fault" in parseDestination(value)),
  "names no destination",
);
const nonNegativeInt = z.number().int().nonnegative();
const destination = z.strictObject({
  kind: z.enum(["queue", "topic", "temp-queue", "temp-topic"]),
  name: nonEmptyString,
});
const localTarget = z.union([
  z.strictObject({ to: z.enum(["queue", "topic"]), destination }),
  z.strictObject({ to: z.literal("own-queue"), queue: nonEmptyString }),
  z.strictObject({ to: z.literal("dead-letters") }),
]);
const drainableQueue = z.union([
  z.strictObject({ to: z.literal("set-aside"), target: localTarget }),
  z.strictObject({ to: z.literal("queue"), destination }),
  z.strictObject({ to: z.enum(["private", "own-queue"]), queue: nonEmptyString }),
  z.strictObject({
    to: z.literal("undelivered"),
    link: nonEmptyString,
    fifo: z.literal(true).optional(),
  }),
]);
const durable = z.strictObject({
  clientID: nonEmptyString.max(maxDurableIdLength),
  subscriptionName: nonEmptyString.max(maxDurableIdLength),
});
const consumer = z
  .strictObject({
    id: nonEmptyString,
    destination: destinationKey,
    priority: z.number().int().min(-128).max(127),
    prefetchSize: z.number().int().min(1).optional(),
    selector: nonEmptyString.optional(),
    noLocal: z.boolean().optional(),
    exclusive: z.literal(true).optional(),
    ownsGroups: z.literal(true).optional(),
    durable: durable.optional(),
  })
  .refine(
    (spec) =>
      !spec.durable ||
      splitComposite(toDestination(spec.destination)).every(({ kind }) => kind === "topic"),
    "only topics have durable subscriptions",
  );
const handlerFailure = z.object({
  consumer: nonEmptyString,
  messageId: z.string(),
  destination: destinationKey,
  deliveryCount: nonNegativeInt,
  error: z.string(),
});

const controlEventSchema = z.discriminatedUnion("event", [
  z.object({
    event: z.literal("connection"),
    state: z.object({
      // The id becomes part of queue names and keys, where `durable` and these separators are
      // reserved.
      connection: nonEmptyString.regex(/^(?!durable$)[^./|#]+$/),
      counter: nonNegativeInt,
      consumers: z.array(consumer),
      closed: z.boolean(),
      readsBase64: z.boolean().optional(),
      inbox: z.boolean().optional(),
      followsInbox: z.boolean().optional(),
      // A malformed report must not cost the connection its lease.
      failures: z.array(handlerFailure).optional().catch(undefined),
    }),
  }),
  z.object({ event: z.literal("detach"), durable, madeAt: nonNegativeInt }),
  z.object({ event: z.literal("unsubscribe"), durable, madeAt: nonNegativeInt }),
  z.object({
    event: z.literal("hint"),
    from: nonEmptyString,
    destination: destinationKey,
    version: nonNegativeInt,
  }),
  z.object({ event: z.literal("hello"), hello: helloSchema }),
  z.object({
    event: z.literal("hello-answer"),
    link: nonEmptyString,
    counter: nonNegativeInt,
    digest: nonEmptyString,
    topicEncoding: z.enum(["json", "base64"]).optional(),
    readsPacks: z.literal(true).optional(),
    countsHandovers: z.literal(true).optional(),
  }),
  z.object({ event: z.literal("closing"), from: nonEmptyString, counter: nonNegativeInt }),
  z.object({
    event: z.literal("link-failed"),
    link: nonEmptyString,
    fifo: z.literal(true).optional(),
    at: nonNegativeInt,
  }),
  z.object({ event: z.enum(["judge", "create", "discover"]), destination: destinationKey }),
  z.object({
    event: z.literal("look"),
    place: drainableQueue,
    due: nonNegativeInt.optional(),
    unmarked: z.literal(true).optional(),
  }),
  z.object({ event: z.literal("rejected"), target: localTarget, why: z.string() }),
  z.object({ event: z.literal("expire"), connection: nonEmptyString }),
  z.object({
    event: z.literal("probe"),
    link: nonEmptyString,
    heard: z.literal(true).optional(),
    opened: nonNegativeInt.optional(),
  }),
  z.object({ event: z.literal("compare"), link: nonEmptyString }),
  z.object({ event: z.literal("handover"), destination: destinationKey }),
  z.object({
    event: z.literal("handover-count"),
    destination: destinationKey,
    changedAt: nonNegativeInt,
    path: z.array(nonEmptyString),
    visited: z.array(nonEmptyString),
    count: nonNegativeInt,
    inbound: nonNegativeInt,
    isReturning: z.literal(true).optional(),
  }),
  z.object({
    event: z.literal("late-send"),
    destination: destinationKey,
    route: z
      .union([
        z.strictObject({ to: z.literal("queue") }),
        z.strictObject({ to: z.literal("private"), queue: nonEmptyString }),
        z.strictObject({ to: z.literal("link"), link: nonEmptyString }),
      ])
      .optional(),
    counter: nonNegativeInt,
  }),
  z.object({
    event: z.literal("pass-result"),
    result: z.object({
      place: drainableQueue,
      pass: nonEmptyString,
      counter: nonNegativeInt,
      viewRevision: nonNegativeInt,
      receiveLimit: nonNegativeInt.optional(),
      olderThan: nonNegativeInt.optional(),
      moved: nonNegativeInt,
      renewed: nonNegativeInt.default(0),
      left: nonNegativeInt,
      complete: z.boolean(),
      failed: z.literal(true).optional(),
      refused: z.literal(true).optional(),
      why: z.string().optional(),
      spent: z.literal(true).optional(),
      dueAt: nonNegativeInt.optional(),
      behind: z.array(nonEmptyString).optional(),
    }),
  }),
  z.object({
    event: z.literal("effective"),
    link: nonEmptyString,
    destination: destinationKey,
    version: nonNegativeInt,
  }),
  z.object({
    event: z.literal("command"),
    link: nonEmptyString,
    run: z.enum(["start", "stop"]),
    counter: nonNegativeInt,
  }),
  z.object({ event: z.literal("deployed"), version: nonNegativeInt }),
]);

/**
 * Parses and validates a message for the control function, which tracks consumers and links.
 * `ControlEvent` explains each event and field. On failure, `undecodable` describes the problem
 * without quoting the body. Unknown fields from a newer version are dropped.
 */
export function decodeEvent(body: string): ControlEvent | { readonly undecodable: string } {
  const json = parseJson(body);
  if (json === undefined) return { undecodable: "no JSON" };
  const parsed = controlEventSchema.safeParse(json);
  return parsed.success
    ? (parsed.data as ControlEvent)
    : { undecodable: z.prettifyError(parsed.error) };
}
