import { connect } from "spanmq";
import { createBilling } from "./billing.ts";
import "./telemetry.ts";

export const bill = createBilling(await connect());
