import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { aws_s3_assets as assets, Stack } from "aws-cdk-lib";
import type { Construct } from "constructs";
import { gatewayBundle, packageFile, runsFromSource } from "../package-files.ts";

/**
 * Uploads the gateway as one file. The package has it prebuilt, and a checkout bundles its source.
 */
export function createBundleAsset(scope: Construct): assets.Asset {
  const upload = (path: string) => new assets.Asset(scope, "Bundle", { path });
  if (!runsFromSource) return upload(packageFile(gatewayBundle));
  if (!Stack.of(scope).bundlingRequired) return upload(packageFile("cli/gateway.entry.ts"));
  const folder = mkdtempSync(join(tmpdir(), "spanmq-gateway-"));
  try {
    const file = join(folder, "gateway.mjs");
    execFileSync(process.execPath, [packageFile("scripts/bundle-gateway.ts"), file]);
    return upload(file);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
