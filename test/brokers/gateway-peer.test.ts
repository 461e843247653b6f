import { sampleCases, testCases } from "./support/peer-cases.ts";
import { migrationSample } from "./support/peer-migration-cases.ts";

testCases(6, { ...sampleCases, ...migrationSample });
