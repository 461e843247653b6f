import { App } from "aws-cdk-lib";
import { BrokerStack, loadNetworkSync, SpanMqFunction } from "spanmq/cdk";

const app = new App();
const network = loadNetworkSync();
const us = new BrokerStack(app, "Us", { network, broker: "us" });
const eu = new BrokerStack(app, "Eu", { network, broker: "eu" });

for (const stack of [us, eu]) {
  const create = (handler) => new SpanMqFunction(stack, handler, { entry: "shop.mjs", handler });
  const pay = create("pay");
  stack.topic("payments.fifo").addProducer(pay);
  // The grant to send also allows a cancellation.
  for (const producer of [create("order"), pay]) stack.queue("timeouts").addProducer(producer);
  stack.queue("timeouts").addConsumer(create("expire"));
  stack.queue("billing.fifo").addConsumer(create("bill"));
  stack.queue("mail").addConsumer(create("mail"));
}
