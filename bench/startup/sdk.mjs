import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";

const sqs = new SQSClient({ useQueueUrlAsEndpoint: false });
await sqs.send(new SendMessageCommand({ QueueUrl: process.env.QUEUE_URL, MessageBody: "order" }));
process.stdout.write(JSON.stringify(process.cpuUsage()));
sqs.destroy();
