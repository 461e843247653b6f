import { test } from "vitest";
import { upgradeUnderTraffic } from "./upgrade-suite.ts";

test("upgrading from 0.1 one region at a time under traffic loses no message", (context) =>
  upgradeUnderTraffic("0.1", context));
