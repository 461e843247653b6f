import { isFifoName } from "../../../core/destination/fifo.ts";
import type { WireMessage } from "../../../core/message/message.ts";
import type { BacklogRecord } from "../../../core/ports/queues.ts";
import { injectControlFaults } from "../../support/histories/control-faults.ts";
import type { MemoryQueues } from "../../support/memory/queues.ts";
import {
  type Disturbance,
  noDisturbance,
  type Receiver,
} from "../../support/simulator/disturbance.ts";
import { findBodies, getCell, isFifo } from "../cells.ts";
import type { FaultInjector } from "../fault-injector.ts";
import type { Ledger } from "../ledger.ts";
import { trackRecipients } from "../recipients.ts";
import { createDispatchFaults } from "./dispatch-faults.ts";
import { trackFifoWindows } from "./fifo-windows.ts";
import { getQueueReader } from "./message-keys.ts";

/** A message that SQS dead-lettered, with its source queue. */
export interface DeadLetter extends WireMessage {
  readonly source: string;
}

export interface NetworkFaults extends Disturbance {
  /** Returns dead letters to their source queues, like an SQS move task that bypasses SpanMQ. */
  redrive(queues: MemoryQueues): void;
}

/** Fault frequencies, as one in N calls. */
const [rare, often, usual] = [36, 12, 3];
const [second, minute] = [1_000, 60_000];

/**
 * Injects faults into brokers and their queues. `reached` tracks messages that a target may have
 * accepted, or that SQS duplicated.
 */
export function createNetworkFaults(
  injector: FaultInjector,
  ledger: Pick<Ledger, "opened">,
  now: () => number,
  reached = trackRecipients(),
): NetworkFaults {
  const windows = trackFifoWindows(ledger, now);
  const deadLettered: DeadLetter[] = [];
  let atOnce = 1;
  const listBodies = (copies: readonly BacklogRecord[]): readonly string[] =>
    copies.flatMap(({ body }) => findBodies(body));

  return {
    ...noDisturbance,
    invocation: createDispatchFaults(injector, windows, reached, now),
    control: injectControlFaults(injector),
    timeLeft: (work, about) => {
      let isLeft = true;
      return () => {
        isLeft &&= !injector.tryInject("out of time", work, often, about);
        return isLeft;
      };
    },
    handlers: (copies) => {
      const areTwo = injector.tryInject("concurrent handlers", "batch", often, copies);
      if (areTwo) windows.recordRepeats(listBodies(copies));
      atOnce = areTwo ? 2 : 1;
      return atOnce;
    },
    batchSize: () =>
      injector.draw("batch") < 0.5 ? 10 : 1 + Math.floor(injector.draw("batch") * 9),
    received: (queues, arn, copies, by) => {
      for (const copy of copies) {
        if (copy.receiveCount > 1) injector.recordFault("redelivery", by, copy);
        // SQS does not duplicate FIFO messages, and `redrive` returns each dead letter only once.
        const canDuplicate = !isFifoName(arn) && !isDeadLetterQueue(arn);
        const isDuplicated = canDuplicate && injector.tryInject("duplicate", by, often, copy);
        if (isDuplicated) queues.twin(arn, copy.receiptHandle);
        if (isDuplicated) reached.note(listBodies([copy]));
        const hasExpired = injector.tryInject(
          "visibility expires",
          by,
          by === "dispatch" ? rare : often,
          copy,
        );
        if (hasExpired) queues.changeVisibility(arn, copy.receiptHandle, 0);
        if ((isDuplicated || hasExpired) && !isReadByConsumers(arn, by))
          windows.recordRepeats(listBodies([copy]));
        else if (isDuplicated || hasExpired)
          windows.opened("delivered-again", listBodies([copy]), getQueueReader(arn, copy));
      }
      if (
        copies.length > 1 &&
        copies.some(({ receiveCount }) => receiveCount > 1) &&
        copies.some(({ receiveCount }) => receiveCount === 1)
      )
        injector.recordFault("re-split batch", by, copies);
    },
    died: (queues, arn, copies) => {
      // A redrive would reorder FIFO messages.
      if (isFifoName(arn)) return;
      const deadLetters = arn.replace(/(spanmq-[a-z0-9]+-[a-z0-9]+)-.*/, "$1-sys-dead-letters");
      for (const copy of copies) {
        if (!injector.tryInject("dead-lettered", "batch", usual, copy)) continue;
        queues.remove(arn, copy.receiptHandle);
        const { body, attributes } = copy;
        if (arn.endsWith("-sys-ingress"))
          for (const entry of listBodies([copy]))
            for (const reader of reached.by(entry))
              windows.opened("manual-redrive", [entry], reader);
        queues.send(deadLetters, { body, attributes });
        deadLettered.push({ source: arn, body, attributes });
      }
    },
    deletes: (copy, by) => {
      const isLost = injector.tryInject("redelivery after delete", by, often, copy);
      if (isLost && by === "dispatch") windows.recordRepeats(listBodies([copy]));
      if (isLost && by === "consumer")
        windows.opened("delivered-again", listBodies([copy]), getQueueReader("", copy));
      return !isLost;
    },
    skew: (work, about) => {
      // Clock skew matters most between concurrent handlers.
      const isConcurrent = work === "batch" && atOnce > 1;
      const isSeldom = isConcurrent || work === "pass";
      if (!injector.tryInject("clock skew", work, isSeldom ? usual : often, about)) return 0;
      const max = isConcurrent || injector.draw("by minutes") < 0.5 ? 2 * minute : 4 * second;
      return Math.round((2 * injector.draw("by") - 1) * max);
    },
    onOutage: (how, port, about) => {
      injector.recordFault(`peer ${how}`, port, about);
      // SNS retries the delivery. FIFO targets drop the duplicate.
      if (how === "loses-response" && port === "delivery by SNS")
        windows.recordRepeats(findBodies(about).filter((body) => !isFifo(getCell(body))));
    },
    redrive: (queues) => redriveDeadLetters(queues, deadLettered, injector),
  };
}

/**
 * Whether consumers read this queue. Other drained queues belong to a departed consumer, or to a
 * link whose receiving broker drops duplicates.
 */
function isReadByConsumers(arn: string, by: Receiver): boolean {
  return by === "consumer" || (by === "pass" && /:spanmq-\w+-\w+-q-/.test(arn));
}

function isDeadLetterQueue(arn: string): boolean {
  return arn.endsWith("-sys-dead-letters");
}

/** Redrives dead letters. Each gets a new SQS message id. */
function redriveDeadLetters(
  queues: MemoryQueues,
  deadLettered: DeadLetter[],
  injector: FaultInjector,
): void {
  for (const arn of queues.arns().filter(isDeadLetterQueue)) {
    for (const copy of queues.receive(arn, 1_000, 0) ?? []) {
      const index = deadLettered.findIndex(
        ({ body, attributes }) =>
          body === copy.body && JSON.stringify(attributes) === JSON.stringify(copy.attributes),
      );
      const [found] = index < 0 ? [] : deadLettered.splice(index, 1);
      if (!found) continue;
      queues.send(found.source, copy);
      queues.remove(arn, copy.receiptHandle);
      injector.recordFault("redrive", "dead letters", copy);
    }
  }
}
