import type { CallResponse, HttpRequest } from "../../support/hostile/call.ts";
import { forwardRequest, openGateway } from "../../support/hostile/gateway.ts";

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
): Promise<{ readonly url: string; stop(): Promise<void> }> {
  async function respond(request: HttpRequest, signal: AbortSignal): Promise<CallResponse> {
    const call = parseCall(request);
    const reply = await intercept(call);
    const headers = { "content-type": "application/x-amz-json-1.0" };
    if (reply) return { status: reply.status, headers, body: JSON.stringify(reply.body) };
    const body = call.service === "sns" ? request.body : JSON.stringify(call.input);
    return forwardRequest(endpoints[call.service] ?? "", { ...request, body }, signal);
  }

  const { address, stop } = await openGateway(async (request, signal) => {
    const response = await respond(request, signal);
    // Node dates a response by the real clock. The SDK would see clock skew, and retry rejections.
    return { ...response, headers: { ...response.headers, date: new Date().toUTCString() } };
  });
  return { url: address, stop };
}

function parseCall({ headers, path, body }: HttpRequest): Call {
  // Credential=key/date/region/service/aws4_request
  const scope = headers.authorization?.split("Credential=")[1] ?? "";
  const [accessKeyId = "", , , service = ""] = scope.split("/");
  if (service === "sns") {
    const input = Object.fromEntries(new URLSearchParams(body));
    return { accessKeyId, service, action: input.Action ?? "", input };
  }
  const action = String(headers["x-amz-target"]).split(".")[1] ?? decodeURIComponent(path);
  return { accessKeyId, service, action, input: JSON.parse(body || "{}") };
}
