// A debit or credit handler that kills its own process after the first call of a given step.
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { connect, transactional } from "../../../client/index.ts";
import { addToBalance } from "./accounts.ts";

const [broker = "", fatalStep] = process.argv.slice(2);
const connection = await connect({ network: "bank", broker });

function dieAfter(step: string): void {
  if (step === fatalStep) process.kill(process.pid, "SIGKILL");
}

const { send } = connection;
connection.send = (...args) => send(...args).finally(() => dieAfter("send"));
const callDynamo = DynamoDBClient.prototype.send;
DynamoDBClient.prototype.send = async function (this: DynamoDBClient, command: object) {
  const response = await Reflect.apply(callDynamo, this, [command]);
  dieAfter(command.constructor.name);
  return response;
};

const handler = transactional(
  ({ text }, tx) => {
    const amount = Number(text);
    tx.write(addToBalance(broker, broker === "us" ? -amount : amount));
    if (broker === "us") tx.send("credits", amount);
    dieAfter("handler");
  },
  { table: "once", connection },
);
await connection.consume(broker === "us" ? "debits" : "credits", handler, {
  concurrency: 1,
  waitTimeSeconds: 1,
});
