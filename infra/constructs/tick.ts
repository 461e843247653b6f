import { Stack } from "aws-cdk-lib";
import { PolicyStatement, Role, ServicePrincipal } from "aws-cdk-lib/aws-iam";
import type { IFunction } from "aws-cdk-lib/aws-lambda";
import { CfnSchedule } from "aws-cdk-lib/aws-scheduler";
import { Construct } from "constructs";

export interface TickProps {
  readonly control: IFunction;
  /** Another function's event. @default - the control function's maintenance event */
  readonly input?: object;
}

/**
 * Invokes the broker's control function every minute for maintenance. A failed invocation is not
 * retried, because the next one does the same work.
 */
export class Tick extends Construct {
  readonly schedule: CfnSchedule;

  constructor(scope: Construct, id: string, { control, input = { tick: true } }: TickProps) {
    super(scope, id);
    const scheduler = new ServicePrincipal("scheduler.amazonaws.com", {
      conditions: { StringEquals: { "aws:SourceAccount": Stack.of(this).account } },
    });
    const role = new Role(this, "Role", { assumedBy: scheduler });
    role.addToPrincipalPolicy(
      new PolicyStatement({ actions: ["lambda:InvokeFunction"], resources: [control.functionArn] }),
    );
    this.schedule = new CfnSchedule(this, "Schedule", {
      scheduleExpression: "rate(1 minute)",
      flexibleTimeWindow: { mode: "OFF" },
      target: {
        arn: control.functionArn,
        roleArn: role.roleArn,
        input: JSON.stringify(input),
        retryPolicy: { maximumRetryAttempts: 0 },
      },
    });
    // This also waits for the role's policy, without which the first invocation is denied.
    this.schedule.node.addDependency(role);
  }
}
