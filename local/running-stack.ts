import type { EmbeddedAws } from "./embedded-aws.ts";
import { environmentFor } from "./http/endpoints.ts";
import { createLocalAmqpHost } from "./lambda/amqp-host.ts";
import { type EventSource, startEventSource } from "./lambda/event-source.ts";
import { startSchedule } from "./lambda/schedule.ts";
import type { HandlerModule, StackContext } from "./resources/resource-type.ts";
import { createResources } from "./template/create-resources.ts";
import type { Stack } from "./template/template.ts";

export interface RunningStackOptions {
  /** Whether the stack's schedules run automatically. */
  readonly tick: boolean;
  readonly load: (entry: string) => Promise<HandlerModule>;
  readonly onFault: (source: EventSource, error: unknown) => void;
}

export interface RunningStack {
  /** Runs the stack's schedules once and waits for their functions. */
  tickNow(): Promise<void>;
  /** Stops the schedules. `EmbeddedAws.stop` stops the event sources. */
  stop(): void;
}

/** Creates a stack's resources in the emulators, then starts its event sources and schedules. */
export async function startStack(
  stack: Stack,
  aws: EmbeddedAws,
  { tick, load, onFault }: RunningStackOptions,
): Promise<RunningStack> {
  const { functions, endpoints, outages } = aws;
  const { name: stackName, region } = stack;
  const clients = aws.clientsFor(region);
  const environment = {
    ...environmentFor(endpoints, region),
    AWS_ENDPOINT_URL_S3: endpoints.s3,
    // Roles are not emulated. A function that assumes one must fail here instead of calling AWS.
    AWS_ENDPOINT_URL_STS: endpoints.ssm,
  };
  const stopping = new AbortController();
  const amqpHost = createLocalAmqpHost(stopping.signal);
  const context: StackContext = {
    stackName,
    region,
    clients,
    functions,
    createBucket: (name) => aws.createBucket(name, region),
    environment,
    async load(entry) {
      const module = await load(entry);
      return { create: (variables) => module.create(variables, amqpHost) };
    },
    providers: new Map(),
    sources: [],
    schedules: [],
  };
  await (stack.deploy ? stack.deploy(context) : createResources(stack, context));
  for (const source of context.sources)
    aws.eventSources.add(source, () =>
      startEventSource(source, {
        endpoint: endpoints.sqs,
        invoke: functions.invoke,
        onFault,
        outages,
      }),
    );
  // The schedule of an AMQP source acts as an event source, so it starts at once and always runs.
  const polls = context.schedules.filter(({ input }) => "poll" in Object(input));
  const ticks = context.schedules.filter((schedule) => !polls.includes(schedule));
  for (const { functionArn, input } of polls) functions.invokeAsync(functionArn, input);
  const schedules = (tick ? context.schedules : polls).map((schedule) =>
    startSchedule(schedule, () => {
      const { functionArn, input } = schedule;
      if (!functions.isAtLimit(functionArn)) functions.invokeAsync(functionArn, input);
    }),
  );
  return {
    async tickNow() {
      await Promise.all(
        ticks.map(({ functionArn, input }) =>
          functions.invoke(functionArn, structuredClone(input)),
        ),
      );
    },
    stop() {
      stopping.abort();
      for (const schedule of schedules) schedule.stop();
    },
  };
}
