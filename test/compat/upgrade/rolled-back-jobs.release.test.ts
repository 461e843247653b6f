// A standby's rollback leaves the previous release a running job.

import { expect, test } from "vitest";
import { buildArn } from "../../../local/resources/resource-type.ts";
import { describeSlowAudit } from "../../support/virtual-aws/shares.ts";
import { currentCheckout } from "../support/checkout.ts";
import { regions } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { type PromotedNetwork, pair, startPromotedNetwork } from "./promoted-network.ts";

const previous = useRelease();
const standbyFunction = buildArn("lambda", regions.eu, "function:spanmq-shop-eu-standby");
/** With so little memory, a job pauses for as few as seven scheduled messages. */
const small = { AWS_LAMBDA_FUNCTION_MEMORY_SIZE: "2" };

test.for([
  ["a share's round", /"share".*"round"/, {}],
  ["a pause that waits for dispatch", /"stage":"dispatch"/, small],
  ["a pause that serves the subscriptions", /"stage":"subscriptions"/, small],
  [
    "a pause that has released new FIFO messages",
    /"isFifoReleased".*"progress"|"progress".*"isFifoReleased"/,
    small,
  ],
  ["a finished pass over the topics", /"hasSentWhole"/, small],
] as const)("the previous release finishes a promotion with %s", async ([, field, variables]) => {
  const net = await startPromotedNetwork(previous, { variables });
  net.aws.interfere((call) => describeSlowAudit(call, 1));
  await net.losePrimary();
  const admin = await net.connectAdmin(currentCheckout);

  await rollBackOnceStored(net, field, () => admin.promote(pair));

  await net.expectRecovery();
  await net.end(previous);
  await net.finish();
});

/** Starts a job during the upgrade of `eu`. The rollback follows the step that stores `field`. */
async function rollBackOnceStored(
  { aws, rollBack }: PromotedNetwork,
  field: RegExp,
  runJob: () => Promise<unknown>,
): Promise<unknown> {
  const stored = Promise.withResolvers<void>();
  aws.beforeCall(({ input }) => {
    if (!field.test(input.Item?.v?.S ?? input.Entries?.[0]?.MessageBody ?? "")) return;
    aws.throttledFunctions.add(standbyFunction);
    aws.beforeCall(() => {});
    stored.resolve();
  });
  let job: Promise<unknown> | undefined;
  await rollBack("eu", () => {
    job = runJob();
    return Promise.race([stored.promise, job.then(() => expect.fail(`no job stored ${field}`))]);
  });
  aws.throttledFunctions.delete(standbyFunction);
  return job;
}
