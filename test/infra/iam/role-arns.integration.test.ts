import { Aspects, CfnParameter } from "aws-cdk-lib";
import { CfnRole, Role } from "aws-cdk-lib/aws-iam";
import { expect, test } from "vitest";
import { BrokerStack, readNetwork } from "../../../infra/index.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { anApp, euAccount, usAccount } from "../../support/template/networks.ts";

/** Builds a broker with a bridge to `targetAccount`, and an aspect that changes the matching roles. */
function anAppWith(
  paths: RegExp,
  change: (role: CfnRole) => void,
  targetAccount = usAccount,
  app = anApp(),
) {
  const network = readNetwork({
    network: "net",
    brokers: {
      us: { region: "us-east-1", account: usAccount },
      eu: { region: "eu-west-1", account: targetAccount },
    },
    jmsBridges: [
      {
        name: "audit",
        source: { broker: "us", destination: "orders" },
        target: { broker: "eu", destination: "audit" },
        qualityOfServiceMode: "DUPLICATES_OK",
      },
    ],
  });
  Aspects.of(new BrokerStack(app, "Us", { network, broker: "us" })).add({
    visit(node) {
      if (node instanceof CfnRole && paths.test(node.node.path)) change(node);
    },
  });
  return app;
}

function addPath(role: CfnRole): void {
  role.addPropertyOverride("Path", "/workloads/");
}

test.for<[string, (role: CfnRole) => void]>([
  ["a path override", addPath],
  ["a path", (role) => Object.assign(role, { path: "/workloads/" })],
  ["a name prefix", (role) => Object.assign(role, { roleName: `acme-${role.roleName}` })],
  ["a generated name", (role) => role.addPropertyDeletionOverride("RoleName")],
])("synthesis fails and names each broker role with %s", ([, change]) => {
  expect(() => anAppWith(/./, change).synth()).toThrow(
    /spanmq-net-us-dispatch.*spanmq-net-us-control.*spanmq-net-us-deployment.*aspect/s,
  );
});

test("synthesis fails for the path of a bridge that another account admits", () => {
  expect(() => anAppWith(/JmsBridges/, addPath, euAccount).synth()).toThrow(/audit.*workloads/);
});

test("synthesis fails for a precreated role with another name", () => {
  const app = anApp();
  Role.customizeRoles(app, {
    usePrecreatedRoles: {
      "Us/Functions/Dispatch/Role": "spanmq-net-us-dispatch",
      "Us/Functions/Control/Role": "acme",
    },
  });
  anAppWith(/./, () => {}, usAccount, app);
  expect(() => app.synth()).toThrow(/^(?!.*dispatch).*spanmq-net-us-control.*acme/s);
});

test.for<[string, RegExp, (role: CfnRole) => void, string[]]>([
  ["the default path", /./, (role) => role.addPropertyOverride("Path", "/"), []],
  ["a path on a role that no policy names", /Tick/, addPath, []],
  ["a path on a bridge within one account", /JmsBridges/, addPath, ["info"]],
  [
    "a path from a parameter",
    /Control/,
    (role) => role.addPropertyOverride("Path", new CfnParameter(role.stack, "Path").valueAsString),
    ["warning"],
  ],
])("synthesis accepts %s", ([, paths, change, levels]) => {
  const app = anAppWith(paths, change);
  app.synth();
  const isAboutRole = (text: string): boolean => text.includes("spanmq:role-arn");
  const reported = (["info", "warning"] as const).flatMap((level) =>
    listAnnotations(app, level)
      .filter(isAboutRole)
      .map(() => level),
  );
  expect(reported).toEqual(levels);
});
