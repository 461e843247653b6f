import { otherCases, testCases } from "./support/peer-cases.ts";
import { otherMigrationCases, virtualCases } from "./support/peer-migration-cases.ts";

const cases = { ...otherCases, ...otherMigrationCases, ...virtualCases };
testCases(6, cases, { hasVirtualDestinations: true });
