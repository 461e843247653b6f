import { otherCases, sampleCases, testCases } from "./support/peer-cases.ts";
import {
  migrationSample,
  otherMigrationCases,
  virtualCases,
} from "./support/peer-migration-cases.ts";

const migrationCases = { ...migrationSample, ...otherMigrationCases, ...virtualCases };
testCases(
  5,
  { ...sampleCases, ...otherCases, ...migrationCases },
  { hasVirtualDestinations: true },
);
