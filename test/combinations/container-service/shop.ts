// Runs the guide's shop under steady traffic, on the virtual clock.

import type { CloudFormationStackArtifact } from "aws-cdk-lib/cx-api";
import { expect, onTestFinished } from "vitest";
import { accountId } from "../../../local/resources/resource-type.ts";
import type { Stack } from "../../../local/template/template.ts";
import { checkObservation, getRole } from "../../support/iam/recorder.ts";
import { type ResolvedTemplate, resolveResources } from "../../support/template/deployed.ts";
import { startRunningAccount } from "../../support/virtual-aws/running-account.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";
import type { Kind } from "../existing-service/guide.ts";
import { watchPermissions } from "../permissions.ts";
import { type Project, regions, synthesise, toDeployedStack } from "./guide.ts";
import { startTask, type Task } from "./tasks.ts";

export const groupCount = 3;
/** How long ECS runs the old and the new task side by side. */
const overlapMs = 30_000;
/** How long CloudFormation takes to start on each stack. */
const stackStartMs = 30_000;
/**
 * A deployment that deletes a broker's last bridge changes control's role before the configuration.
 * A health check in between cannot read that bridge's state.
 */
const lastBridgeCheck = /-control may not dynamodb:GetItem .*\(bridge\|old-jobs\|state\|\)$/;

interface Finished {
  readonly job: number;
  readonly region: string;
  readonly attributes: unknown;
}

/** The test fails if synthesis prints anything, or if IAM would deny a function's or task's call. */
export function startShop(kind: Kind) {
  let permissions = watchPermissions([]);
  const aws = startRunningAccount({}, (call) => permissions.check(call), {
    instantReads: true,
    batchingWindows: true,
  });
  const state = { jobMs: 10, isOpen: true };
  const sent: number[] = [];
  const finished: Finished[] = [];
  const problems: Error[] = [];
  const services = new Map<string, { definition: string; task: Task; start(): Promise<Task> }>();
  let nextJob = 0;
  onTestFinished(async () => {
    state.isOpen = false;
    for (const { task } of services.values()) await task.stop();
    expectNoDenial();
  });

  function expectNoDenial(): void {
    expect(permissions.listDenials().filter((text) => !lastBridgeCheck.test(text))).toEqual([]);
  }

  /** Sends the next job, and notes it once it is accepted. */
  async function send(sendMessage: (input: Input) => Promise<unknown>): Promise<void> {
    const job = nextJob++;
    const order = { MessageGroupId: String(job % groupCount), MessageDeduplicationId: String(job) };
    const MessageAttributes = { tenant: { DataType: "String", StringValue: "ada" } };
    await sendMessage({
      MessageBody: String(job),
      MessageAttributes,
      ...(kind === "FIFO" && order),
    });
    sent.push(job);
  }

  /** Each role changes first, and each changed resource takes a second. */
  async function deploy(project: Project): Promise<void> {
    const artifacts = synthesise(project, kind);
    expect(artifacts.flatMap(({ messages }) => messages.map(({ entry }) => entry.data))).toEqual(
      [],
    );
    expectNoDenial();
    const stacks = artifacts.map(toDeployedStack);
    const templates = new Map(artifacts.map((each) => [each.stackName, resolve(each, artifacts)]));
    permissions = watchPermissions(stacks);
    for (const [name, template] of templates)
      for (const { properties } of template.ofType("AWS::ECS::TaskDefinition")) {
        const principal = getRole(properties.TaskRoleArn, [template]);
        checkObservation({ token: `${name}-${getKind(properties)}`, principal });
      }
    for (const stack of stacks) {
      await sleep(stackStartMs);
      const tasks = templates.get(stack.name)?.ofType("AWS::ECS::TaskDefinition") ?? [];
      // CloudFormation deletes a service before the queue that it refers to.
      if (
        stack.name === "Shop" &&
        !tasks.some(({ properties }) => getKind(properties) === "poller")
      )
        await deleteService(`${stack.region} poller`);
      await aws.deploy(stack, {}, () => sleep(1_000));
      await Promise.all(tasks.map(({ properties }) => updateService(stack, properties)));
    }
  }

  async function updateService({ name, region }: Stack, properties: Input): Promise<void> {
    const service = `${region} ${getKind(properties)}`;
    const definition = JSON.stringify(properties);
    const old = services.get(service);
    if (old?.definition === definition) return;
    const start = () =>
      startTask({
        containers: properties.ContainerDefinitions,
        region,
        env: { ...aws.environmentFor(region), AWS_SESSION_TOKEN: `${name}-${getKind(properties)}` },
        onProblem: (problem) => void problems.push(problem),
        async handle({ Body, MessageAttributes: attributes }) {
          await sleep(state.jobMs);
          finished.push({ job: Number(Body), region, attributes });
        },
      });
    services.set(service, { definition, task: await start(), start });
    await sleep(overlapMs);
    await old?.task.stop();
  }

  async function deleteService(service: string): Promise<void> {
    await services.get(service)?.task.stop();
    services.delete(service);
  }

  async function restartTasks(): Promise<void> {
    for (const service of services.values()) {
      await service.task.stop();
      service.task = await service.start();
    }
  }

  async function startTraffic(): Promise<void> {
    while (state.isOpen) {
      await sendFromTask(regions.virginia, "api");
      await sleep(2_000);
    }
  }

  /** Sends a job as the application in the running task. */
  function sendFromTask(region: string, service = "worker"): Promise<void> {
    const { task } = services.get(`${region} ${service}`) as { task: Task };
    return send((input) => task.call("SendMessage", { ...input, QueueUrl: task.queueUrl }));
  }

  function listWaiting(): number[] {
    const done = new Set(finished.map(({ job }) => job));
    return sent.filter((job) => !done.has(job));
  }

  return {
    aws,
    state,
    sent,
    finished,
    problems,
    deploy,
    send,
    sendFromTask,
    restartTasks,
    startTraffic,
    listWaiting,
  };
}

function getKind({ ContainerDefinitions: [application, sidecar] }: Input): string {
  if (application.PortMappings) return "api";
  return sidecar ? "worker" : "poller";
}

/** Also resolves the references to a broker's queue, which is in another stack. */
function resolve(
  { stackName, environment: { region }, template }: CloudFormationStackArtifact,
  artifacts: readonly CloudFormationStackArtifact[],
): ResolvedTemplate {
  function readOutput({ StackName, OutputName }: Input): string {
    const { Outputs, Resources } =
      artifacts.find((each) => each.stackName === StackName)?.template ?? {};
    const [id, attribute] = Outputs[OutputName].Value["Fn::GetAtt"];
    const name = Resources[id].Properties.QueueName;
    return attribute === "Arn" ? `arn:aws:sqs:${region}:${accountId}:${name}` : name;
  }
  const resources = JSON.parse(JSON.stringify(template.Resources), (_, value) =>
    value?.["Fn::GetStackOutput"] ? readOutput(value["Fn::GetStackOutput"]) : value,
  );
  return resolveResources(stackName, { account: accountId, region, resources });
}
