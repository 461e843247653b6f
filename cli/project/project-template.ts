import { readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { latestEdition } from "../../core/config/schema/network.ts";
import { packageFile } from "../../infra/package-files.ts";
import { listDependencies, readManifest } from "./manifest.ts";

export const cdkPackages = ["aws-cdk", "aws-cdk-lib", "constructs"] as const;

const exampleNetwork = `{
  "$schema": "./node_modules/spanmq/docs/network.schema.json",
  // Network and broker names are part of every AWS resource name. Choose them before you deploy.
  "network": "orders",
  // Safe and cheap defaults for production. They never change, and any key that you set wins.
  // A failed message is redelivered five times in 13 minutes, and then moves to ActiveMQ.DLQ.
  "edition": ${latestEdition},
  // Every broker has these queues, topics and policy keys, beside any of its own.
  "defaults": {
    "queues": ["orders.new"],
    "topics": ["prices"],
    "policy": {
      // Lets clients skip the brokers' functions for each eligible queue. A million single messages
      // then cost $1.27 instead of $8.70, but a send that times out can arrive twice.
      // "direct": "auto"
    }
  },
  "brokers": {
    "us": { "region": "us-east-1" },
    "eu": { "region": "eu-west-1" }
  },
  // A message crosses a link when the other side has a consumer for it. SpanMQ clients announce
  // themselves. For a plain SQS or SNS consumer, add this to its broker:
  //   "consumers": [{ "destination": "queue://orders.new" }]
  "links": ["us <-> eu"]
}
`;

/** Returns the contents of a new project by file name. */
export function renderProject(
  directory: string,
  networkFile: string,
): Readonly<Record<string, string>> {
  const root = packageFile(".");
  const { context } = JSON.parse(readFileSync(join(root, "cdk.json"), "utf8"));
  const versions = listDependencies(readManifest(root));
  return {
    [networkFile]: exampleNetwork,
    "app.mjs": renderApp(),
    "cdk.json": renderJson({ app: "node app.mjs", context }),
    "package.json": renderJson({
      private: true,
      type: "module",
      scripts: {
        spanmq: "spanmq",
        cdk: "cdk",
        deploy: "spanmq check --deployed && cdk deploy --all",
      },
      dependencies: { spanmq: findInstallSource(root, directory) },
      devDependencies: Object.fromEntries(cdkPackages.map((name) => [name, versions[name]])),
    }),
    ".gitignore": "node_modules/\ncdk.out/\n.env.spanmq\n",
  };
}

/**
 * Returns the file or URL that this copy of SpanMQ was installed from, as a dependency of the
 * project in `directory`. It never returns a version: SpanMQ is not on the npm registry, so a
 * version would install whatever someone else publishes under that name.
 */
export function findInstallSource(packageRoot: string, directory: string): string | undefined {
  if (basename(dirname(packageRoot)) !== "node_modules") return undefined;
  const hostProject = resolve(packageRoot, "..", "..");
  const source = listDependencies(readManifest(hostProject)).spanmq ?? "";
  if (source.startsWith("file:"))
    return `file:${relative(directory, resolve(hostProject, source.slice("file:".length)))}`;
  return /^(git(\+\w+)?|github|gitlab|bitbucket|https):/.test(source) ? source : undefined;
}

function renderApp(): string {
  return `import { App } from "aws-cdk-lib";
import { buildNetwork, loadNetwork, NetworkError } from "spanmq/cdk";

const app = new App();
try {
  // Finds network.jsonc or network.mjs. To deploy another file: cdk deploy --all -c network=FILE
  const file = app.node.tryGetContext("network");
  // Creates one stack per broker.
  buildNetwork(app, await loadNetwork(process.cwd(), file));
} catch (error) {
  if (!(error instanceof NetworkError)) throw error;
  console.error(error.message);
  process.exit(1);
}
`;
}

function renderJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
