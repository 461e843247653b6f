import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

interface Entry {
  readonly Id?: string;
  readonly MessageBody?: string;
  readonly MessageAttributes?: { readonly sequence?: { readonly StringValue: string } };
}

/**
 * Starts a stand-in for SQS that answers each call after `callMs`. It stores only the `sequence`
 * attribute of each message whose body is whole, so that it leaves the CPU to the bridges.
 */
export async function startSqsCounter(callMs: number, bodyLength: number) {
  const sequences = new Set<string>();
  let total = 0;

  function accept({ Id, MessageBody, MessageAttributes }: Entry): object {
    const sequence = MessageAttributes?.sequence?.StringValue;
    if (sequence !== undefined && MessageBody?.length === bodyLength) sequences.add(sequence);
    total += 1;
    return { Id, MessageId: crypto.randomUUID() };
  }

  function answer(operation: unknown, body: string): object {
    if (operation === "AmazonSQS.SendMessage") return accept(JSON.parse(body));
    if (operation !== "AmazonSQS.SendMessageBatch") return {};
    return { Successful: JSON.parse(body).Entries.map(accept), Failed: [] };
  }

  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk) => chunks.push(chunk));
    request.on("end", () => {
      const result = answer(request.headers["x-amz-target"], Buffer.concat(chunks).toString());
      response.setHeader("content-type", "application/x-amz-json-1.0");
      setTimeout(() => response.end(JSON.stringify(result)), callMs);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    pid: process.pid,
    sqsPort: (server.address() as AddressInfo).port,
    readState: async () => ({ depth: total }),
    async empty() {
      const counts = { total, distinct: sequences.size };
      total = 0;
      sequences.clear();
      return counts;
    },
    stop: () => server.close(),
  };
}
