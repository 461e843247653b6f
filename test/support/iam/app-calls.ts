import { randomUUID } from "node:crypto";
import type { Predictions } from "../../../local/app/predictions.ts";
import type { DeployedResource } from "../../../local/app/roles.ts";
import { toSecretArn } from "../../../local/app/secrets.ts";
import type { Observation } from "../../../local/handlers/call-observer.ts";
import { parseCall, type SignedRequest } from "../../../local/iam/http-calls.ts";
import type { SdkCall } from "../../../local/iam/requests.ts";
import type { Warnings } from "../../../local/output/warnings.ts";
import type { Report } from "./observer.ts";
import type { Principal } from "./resources.ts";

/**
 * Wraps `Predictions` to report the roles, event sources and calls of an app's functions. The
 * warnings give a call the benefit of any doubt, and exempt SpanMQ's optional calls. This does not.
 */
export function observeApps(Base: typeof Predictions, report: Report): typeof Predictions {
  return class extends Base {
    readonly #appId = randomUUID();

    constructor(resources: readonly DeployedResource[], warnings: Warnings) {
      super(resources, warnings);
      for (const { type, path, properties } of resources) {
        if (type !== "AWS::Lambda::Function") continue;
        const principal = toPrincipal(String(properties.Role), resources);
        report({ principal, token: this.#appId + path });
      }
    }

    override checkEventSources(label: string, sourceArns: readonly string[]): void {
      super.checkEventSources(label, sourceArns);
      for (const QueueName of sourceArns.filter((arn) => arn.includes(":sqs:")))
        for (const operation of ["ReceiveMessage", "DeleteMessage", "GetQueueAttributes"]) {
          const call = { service: "sqs", operation, region: "", input: { QueueName } };
          report({ call, token: this.#appId + label });
        }
    }

    override observe(label: string, observation: Observation): void {
      super.observe(label, observation);
      if (!("request" in observation)) return;
      // A producer probes its standby's bucket without a grant, and takes the denial as an answer.
      if (observation.mayBeDenied && observation.request.method === "HEAD") return;
      const call = parseWholeCall(observation.request);
      if (call) report({ call, token: this.#appId + label });
    }
  };
}

/** Adds the details that a broker's bucket policy and a secret's grant depend on. */
function parseWholeCall(request: SignedRequest): SdkCall | undefined {
  const call = parseCall(request);
  if (!call) return undefined;
  const { SecretId } = call.input;
  const input = {
    ...call.input,
    IfMatch: request.headers["if-match"],
    IfNoneMatch: request.headers["if-none-match"],
    SecretId: SecretId && toSecretArn(SecretId, call.region),
  };
  return { ...call, input, operation: request.method === "HEAD" ? "HeadObject" : call.operation };
}

function toPrincipal(role: string, resources: readonly DeployedResource[]): Principal {
  const name = role.split("/").at(-1);
  const statements = resources
    .filter(
      ({ properties, created }) =>
        created?.attributes?.Arn === role || [properties.Roles].flat().includes(name),
    )
    .flatMap(({ properties }) => properties.Policies ?? properties)
    .flatMap((policy) => Object(policy).PolicyDocument?.Statement ?? []);
  return { caller: { role }, statements };
}
