// `npm run outages` runs this file, and prints its recovery times.
import { allCases } from "./cases.ts";
import { testOutage } from "./run.ts";

for (const outage of allCases) testOutage(outage);
