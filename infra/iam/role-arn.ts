import { Annotations, CfnResource } from "aws-cdk-lib";
import type { Role } from "aws-cdk-lib/aws-iam";
import { readFinalResource } from "../checks/final-resource.ts";

/**
 * Compares a role's final name and path with the ARN that policies compute from `name`.
 *
 * @param isRequired SpanMQ's own policies name the role, so a difference fails synthesis, and a value
 * that is unknown until deployment gets a warning. Otherwise synthesis gives a notice.
 */
export function checkRoleArn(role: Role, name: string, { isRequired = true } = {}): void {
  role.node.addValidation({
    validate() {
      const { RoleName = "<generated>", Path = "/" } = readProperties(role);
      // The CDK itself reports a precreated role that has no name yet.
      if (RoleName === "MISSING_ROLE") return [];
      const changes = [RoleName === name ? [] : [RoleName], Path === "/" ? [] : [Path]].flat();
      if (changes.length === 0) return [];
      const problem =
        `Resource policies admit this role only as role/${name}, but it has the path ` +
        `${JSON.stringify(Path)} and the name ${JSON.stringify(RoleName)}. Exclude ` +
        `${role.node.path} from the aspect or override that changes it`;
      if (!isRequired) Annotations.of(role).addInfoV2("spanmq:role-arn", problem);
      else if (changes.some((value) => typeof value === "string")) return [problem];
      else Annotations.of(role).addWarningV2("spanmq:role-arn", problem);
      return [];
    },
  });
}

function readProperties({ node, roleName }: Role): Readonly<Record<string, unknown>> {
  // `Role.customizeRoles` replaces the resource with the name of a precreated role.
  if (!CfnResource.isCfnResource(node.defaultChild)) return { RoleName: roleName };
  return readFinalResource(node.defaultChild).Properties ?? {};
}
