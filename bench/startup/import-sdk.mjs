import "@aws-sdk/client-dynamodb";
import "@aws-sdk/client-sns";
import "@aws-sdk/client-sqs";

process.stdout.write(JSON.stringify(process.cpuUsage()));
