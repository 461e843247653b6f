// The cases for which CI has time. `npm run outages` runs all of them.
import { testOutage } from "./run.ts";

testOutage({ service: "dynamodb", minutes: 20, promotion: true });
testOutage({ service: "sns", minutes: 5, promotion: false });
