import { isDeclaredOrCreatable } from "../../../config/auto-create.ts";
import { serializeSharedConfig } from "../../../config/broker-config.ts";
import { viewPropagationMs } from "../../../config/timing.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import type { Hello } from "../../../message/hello.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { Plan } from "../../../routing/plan.ts";
import type { DispatchPorts } from "../../dispatch-ports.ts";
import type { RoutableMessage } from "../../messages/types.ts";
import { helloRows } from "../../state/rows.ts";

/**
 * Plans a retry for peers' messages to destinations that this broker's next deployment may declare.
 * A peer can be ahead of that deployment, because a home, a static include and a wildcard consumer
 * all attract a new destination's messages at once.
 *
 * A message gets no plan here once a later probe shows that the peer expects no such deployment. It
 * then becomes a dead letter.
 *
 * @param messages The messages whose destinations have no view.
 */
export async function planAwaitedDestinations(
  { stateStore, identity }: DispatchPorts,
  messages: readonly RoutableMessage[],
  { config }: BrokerRecord,
): Promise<ReadonlyMap<Message, Plan>> {
  function mayBeAhead(hello: Hello | undefined, { destination }: Message, sentAt: number): boolean {
    if (!hello || hello.counter <= sentAt + viewPropagationMs) return true;
    if (hello.declared?.includes(toDestinationKey(destination))) return true;
    return hello.digest !== identity.hash(serializeSharedConfig(config));
  }

  const plans = new Map<Message, Plan>();
  for (const { message, inboundLink, sentAt } of messages) {
    const { destination } = message;
    if (!inboundLink || sentAt === undefined || isDeclaredOrCreatable(config, destination))
      continue;
    const hello = (await helloRows(stateStore).read(inboundLink))?.value.hello;
    if (!mayBeAhead(hello, message, sentAt)) continue;
    const why = `broker ${config.broker} does not declare it yet: deploy all brokers from one file`;
    plans.set(message, { action: "retry", reason: "not-declared", destination, why });
  }
  return plans;
}
