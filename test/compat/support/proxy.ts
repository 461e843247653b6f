import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

/** One AWS request that a handler or a client made. */
export interface Call {
  readonly accessKeyId: string;
  readonly service: string;
  /** The API action, or the request path for Lambda. */
  readonly action: string;
  readonly input: Record<string, unknown>;
}

export interface Reply {
  readonly status: number;
  readonly body: object;
}

/**
 * Starts a loopback proxy for the embedded services. `intercept` sees every request. It may change
 * a JSON input, delay the request, or return a reply that replaces the service's.
 */
export async function startProxy(
  endpoints: Readonly<Record<string, string>>,
  intercept: (call: Call) => Promise<Reply | undefined>,
): Promise<{ readonly url: string; stop(): void }> {
  async function serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const received = await text(incoming);
    const call = parseCall(incoming, received);
    const reply = await intercept(call);
    if (response.destroyed) return;
    if (reply) {
      response.writeHead(reply.status, { "content-type": "application/x-amz-json-1.0" });
      response.end(JSON.stringify(reply.body));
      return;
    }
    const body = call.service === "sns" ? received : JSON.stringify(call.input);
    const headers = { ...incoming.headers, "content-length": Buffer.byteLength(body) };
    const url = new URL(incoming.url ?? "/", endpoints[call.service]);
    const forwarded = request(url, { method: incoming.method ?? "POST", headers }, (result) => {
      result.pipe(response.writeHead(result.statusCode ?? 500, result.headers));
    });
    response.on("close", () => response.writableFinished || forwarded.destroy());
    forwarded.on("error", () => response.destroy()).end(body);
  }

  const server = createServer({ keepAliveTimeout: 0 }, (incoming, response) => {
    serve(incoming, response).catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop: () => server.close().closeAllConnections(),
  };
}

function parseCall({ headers, url = "" }: IncomingMessage, body: string): Call {
  // Credential=key/date/region/service/aws4_request
  const scope = headers.authorization?.split("Credential=")[1] ?? "";
  const [accessKeyId = "", , , service = ""] = scope.split("/");
  if (service === "sns") {
    const input = Object.fromEntries(new URLSearchParams(body));
    return { accessKeyId, service, action: input.Action ?? "", input };
  }
  const action = String(headers["x-amz-target"]).split(".")[1] ?? decodeURIComponent(url);
  return { accessKeyId, service, action, input: JSON.parse(body || "{}") };
}
