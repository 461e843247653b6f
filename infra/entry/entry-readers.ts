import { CfnResource } from "aws-cdk-lib";
import type { CfnEventSourceMapping } from "aws-cdk-lib/aws-lambda";
import type { IQueue } from "aws-cdk-lib/aws-sqs";
import type { IConstruct } from "constructs";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { findStandby } from "../../core/config/standby.ts";
import { toDestination } from "../../core/destination/destination.ts";

/** Refuses each enabled event source, except the broker's, of a protected destination's entry queue. */
export function checkEntryReaders(entry: IQueue, config: BrokerConfig, destination: string): void {
  if (!findStandby(config, config.broker, toDestination(destination))) return;
  function validate(): string[] {
    const ownSources = entry.node.tryFindChild("Batches")?.node.findAll() ?? [];
    return entry.node.root.node
      .findAll()
      .filter(isEventSourceMapping)
      .filter(
        ({ eventSourceArn, enabled }) => eventSourceArn === entry.queueArn && enabled !== false,
      )
      .filter((mapping) => !ownSources.includes(mapping))
      .map(
        ({ node }) =>
          `${node.path} reads the entry queue of ${destination}, so it takes messages before the ` +
          "broker copies them to the standby. Remove this event source, and pass a " +
          "FunctionRelay for the function to addConsumer: see docs/guides/existing-service.md",
      );
  }
  // Validation runs once the app has all its constructs.
  entry.node.addValidation({ validate });
}

function isEventSourceMapping(node: IConstruct): node is CfnEventSourceMapping {
  return (
    CfnResource.isCfnResource(node) && node.cfnResourceType === "AWS::Lambda::EventSourceMapping"
  );
}
