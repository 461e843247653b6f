/** Bundles the gateway into the given file. `GatewayService` runs this in a checkout. */
import { gatewayBundle } from "../infra/package-files.ts";
import { buildGateway } from "./package/gateway.ts";

await buildGateway(process.argv[2] ?? gatewayBundle);
