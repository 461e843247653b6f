import type { Connect, Settings } from "./program.ts";

/** Returns the URL that gives a client the connection's settings. */
export function formatUrl(
  { client, maxRedeliveries }: Settings,
  step: Connect,
  ports: readonly number[],
): string {
  const { prefetch, usesFailover, sendsAsync = false } = step;
  const isQpid = client === "qpid-jms";
  // Browsers keep their default. With a small one, activemq-client's can hang on ActiveMQ.
  const options = ["queue", "topic", "durableTopic"].map(
    (kind) => `jms.prefetchPolicy.${kind}Prefetch=${prefetch}`,
  );
  if (isQpid) {
    options.push(
      `jms.forceAsyncSend=${sendsAsync}`,
      `jms.redeliveryPolicy.maxRedeliveries=${maxRedeliveries}`,
    );
  } else {
    options.push(
      `jms.useAsyncSend=${sendsAsync}`,
      `jms.redeliveryPolicy.maximumRedeliveries=${maxRedeliveries}`,
      "jms.redeliveryPolicy.initialRedeliveryDelay=20",
      "jms.redeliveryPolicy.redeliveryDelay=20",
    );
    if (usesFailover) options.push("randomize=false");
  }
  const addresses = ports.map((port) => `${isQpid ? "amqp" : "tcp"}://127.0.0.1:${port}`).join();
  return `${usesFailover ? `failover:(${addresses})` : addresses}?${options.join("&")}`;
}
