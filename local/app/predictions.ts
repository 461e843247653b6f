import { escapeLine } from "../../core/escape-text.ts";
import type { Observation } from "../handlers/call-observer.ts";
import { readCredentialScope } from "../http/credential-scope.ts";
import { parseCall, type SignedRequest } from "../iam/http-calls.ts";
import { type Access, listAccesses } from "../iam/requests.ts";
import type { Warnings } from "../output/warnings.ts";
import { AppRoles, type DeployedResource, getParentArn } from "./roles.ts";
import { toSecretArn } from "./secrets.ts";

const pollActions = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"];
const brokerTable = /:table\/spanmq-.*-(brain|audit)$/;
const replyInbox = /-s-[\da-f]+-inbox(-\d+)?$/;
const firstNodeWithoutCallbacks = 24;
/** With these variables, Lambda loads a monitoring tool's handler, which calls the app's. */
const wrapperVariable = /^AWS_LAMBDA_EXEC_WRAPPER$|_LAMBDA_HANDLER$/;

/** Warns of what works in a local run, but would fail on AWS. */
export class Predictions {
  readonly #warnings: Warnings;
  readonly #functionsByLabel = new Map<string, DeployedResource>();
  readonly #roles: AppRoles;

  constructor(resources: readonly DeployedResource[], warnings: Warnings) {
    this.#warnings = warnings;
    this.#roles = new AppRoles(resources);
    for (const resource of resources) {
      const { type, path, properties } = resource;
      if (type === "AWS::Lambda::Function") this.#functionsByLabel.set(path, resource);
      if (type === "AWS::DynamoDB::GlobalTable" && Object(properties.Replicas).length > 1)
        warnings.notice(
          `${path}: this global table runs as one table, so its regions never lag or conflict`,
        );
    }
  }

  /** @param labels The functions that run locally. */
  reportUncheckedRoles(labels: readonly string[]): void {
    const unchecked = labels.filter((label) => !this.#roles.isChecked(this.#getRoleArn(label)));
    if (unchecked.length === 0) return;
    this.#warnings.notice(
      `the grants of ${unchecked.join(", ")} are not checked, because each role is imported, ` +
        "is passed to a nested stack, or has a policy from outside the app",
    );
  }

  /** Lambda polls a queue with the function's role. */
  checkEventSources(label: string, sourceArns: readonly string[]): void {
    for (const resource of sourceArns) {
      if (!resource.includes(":sqs:")) continue;
      const action = pollActions.find((action) => this.#isDenied(label, { action, resource }));
      if (action)
        this.#warnOfDenial(label, { action, resource }, "Use addConsumer or SqsEventSource");
    }
  }

  observe(label: string, observation: Observation): void {
    if ("request" in observation) {
      if (!observation.mayBeDenied) this.#checkRequest(label, observation.request);
    } else if ("hasCallback" in observation) this.#checkCallback(label);
    else if ("hasNoBroker" in observation)
      this.#warnings.warn(
        `${label}: it has no broker, so its SpanMQ calls fail here and on AWS. Call the destination's ` +
          "addProducer or addConsumer with this function. If it uses several brokers, name one in connect",
      );
    else if (observation.isRefresh)
      this.#warnings.notice(
        `${label}: a timer's ${observation.lateCall} ran between invocations, as in a cache's ` +
          "refresh. On AWS, it would wait for the next invocation",
      );
    else
      this.#warnings.warn(
        `${label}: a ${observation.lateCall} outlived its invocation. Lambda freezes a function ` +
          "when its handler returns, so on AWS it would be late or lost. Await it",
      );
  }

  #checkCallback(label: string): void {
    const { Runtime, Environment } = this.#functionsByLabel.get(label)?.properties ?? {};
    const version = Number(/\d+/.exec(String(Runtime)));
    const variables = Object.keys(Object(Environment).Variables ?? {});
    if (version < firstNodeWithoutCallbacks || variables.some((name) => wrapperVariable.test(name)))
      return;
    this.#warnings.warn(
      `${label}: its handler has three parameters, so Lambda's Node.js ${version} would not load ` +
        "it. Remove the callback, and use an async function",
    );
  }

  #checkRequest(label: string, request: SignedRequest): void {
    try {
      for (const access of listRequestAccesses(request))
        if (this.#isDenied(label, access))
          this.#warnOfDenial(label, access, suggestGrant(access, request.isOwn));
    } catch {
      const service = readCredentialScope(request.headers.authorization)?.service;
      this.#warnings.notice(
        `${label}: a call to ${service} is not checked, because SpanMQ cannot tell which grant it needs`,
      );
    }
  }

  #isDenied(label: string, access: Access): boolean {
    return this.#roles.denies(this.#getRoleArn(label), access);
  }

  #getRoleArn(label: string): string {
    return String(this.#functionsByLabel.get(label)?.properties.Role);
  }

  #warnOfDenial(label: string, access: Access, remedy: string): void {
    const { action, resource } = access;
    this.#warnings.warn(
      escapeLine(
        `${label}: its role does not allow ${action} on ${resource}, so AWS would deny it. ${remedy}`,
      ),
      `${label} ${action} ${getParentArn(access)}`,
    );
  }
}

function listRequestAccesses(request: SignedRequest): Access[] {
  const call = parseCall(request);
  if (!call) return [];
  if (call.service === "secretsmanager")
    call.input.SecretId = toSecretArn(call.input.SecretId, call.region);
  // The condition keys are exact only for SpanMQ's calls to a broker's tables.
  return listAccesses(call).map(({ context = {}, ...access }) =>
    request.isOwn && brokerTable.test(access.resource) ? { ...access, context } : access,
  );
}

function suggestGrant({ action, resource }: Access, isOwn: boolean): string {
  if (!isOwn) return `Grant the function ${action} in the CDK app`;
  if (action.startsWith("dynamodb:") && !brokerTable.test(resource))
    return "Grant it on the table. For an AuditTable, call grantClaims or grantTransactions";
  if (replyInbox.test(resource)) return "Call the destination's grantRequest with this function";
  return "Call the destination's addProducer or addConsumer with this function";
}
