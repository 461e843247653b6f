import {
  Duration,
  aws_ec2 as ec2,
  type aws_ecs as ecs,
  aws_elasticloadbalancingv2 as elb,
  aws_route53 as route53,
  aws_route53_targets as route53Targets,
  Validations,
} from "aws-cdk-lib";
import { Construct } from "constructs";
import { clientPorts, healthPort } from "./command.ts";
import type { GatewayServiceProps } from "./props.ts";
import { containerName } from "./task.ts";

interface GatewayBalancerProps
  extends Pick<GatewayServiceProps, "vpc" | "certificate" | "domainName" | "hostedZone"> {
  readonly service: ecs.FargateService;
  readonly vpcSubnets: ec2.SubnetSelection;
}

/** An internal Network Load Balancer that ends TLS, and is the only way to the tasks. */
export class GatewayBalancer extends Construct {
  readonly loadBalancer: elb.NetworkLoadBalancer;
  /** The load balancer's group. It admits nobody until the user adds a rule. */
  readonly securityGroup: ec2.SecurityGroup;
  /** Stands for all three target groups in alarms. They have the same tasks and health check. */
  readonly openwireTargets: elb.NetworkTargetGroup;

  constructor(scope: Construct, id: string, props: GatewayBalancerProps) {
    super(scope, id);
    const { vpc, vpcSubnets, service, domainName, hostedZone } = props;
    this.securityGroup = new ec2.SecurityGroup(this, "Clients", { vpc, allowAllOutbound: false });
    this.loadBalancer = new elb.NetworkLoadBalancer(this, "Balancer", {
      vpc,
      vpcSubnets,
      internetFacing: false,
      securityGroups: [this.securityGroup],
      // Otherwise a zone without a healthy task fails the clients that have cached its address.
      crossZoneEnabled: true,
    });
    Validations.of(this.loadBalancer).acknowledge({
      id: "AwsSolutions-ELB2",
      reason: "The gateway logs refused clients. For access logs, call loadBalancer.logAccessLogs.",
    });
    // A rule that names the load balancer's group also applies to preserved client addresses.
    for (const port of [...Object.values(clientPorts), healthPort])
      service.connections.allowFrom(this.securityGroup, ec2.Port.tcp(port));
    this.openwireTargets = this.#listen("OpenWire", props);
    this.#listen("Amqp", props);
    this.#listen("Stomp", props);
    if (hostedZone && domainName !== undefined)
      new route53.ARecord(this, "Alias", {
        zone: hostedZone,
        // Without the final dot, the CDK could append the zone's name.
        recordName: `${domainName}.`,
        target: route53.RecordTarget.fromAlias(
          new route53Targets.LoadBalancerTarget(this.loadBalancer),
        ),
      });
  }

  #listen(
    protocol: keyof typeof clientPorts,
    { certificate, service }: GatewayBalancerProps,
  ): elb.NetworkTargetGroup {
    const port = clientPorts[protocol];
    const listener = this.loadBalancer.addListener(protocol, {
      port,
      certificates: [elb.ListenerCertificate.fromArn(certificate.certificateArn)],
      sslPolicy: elb.SslPolicy.RECOMMENDED_TLS,
    });
    const targets = listener.addTargets("Tasks", {
      port,
      protocol: elb.Protocol.TCP,
      targets: [service.loadBalancerTarget({ containerName, containerPort: port })],
      // The gateway slows failed logins by address, so clients must not share the balancer's.
      preserveClientIp: true,
      // ECS sends SIGTERM after this delay. New connections can arrive for about this long.
      deregistrationDelay: Duration.seconds(120),
      // /health also fails during a broker's outage, and ECS would then replace every task.
      healthCheck: {
        protocol: elb.Protocol.HTTP,
        port: String(healthPort),
        path: "/metrics",
        interval: Duration.seconds(10),
        healthyThresholdCount: 2,
        unhealthyThresholdCount: 3,
      },
    });
    // Open connections must last until SIGTERM, so that the gateway can drain them.
    targets.setAttribute("deregistration_delay.connection_termination.enabled", "false");
    return targets;
  }
}
