import { connect } from "spanmq";

const connection = await connect({ network: "bench", broker: "a" });
await connection.send("queue://orders", "order");
process.stdout.write(JSON.stringify(process.cpuUsage()));
await connection.close();
