import { once } from "node:events";
import type { AddressInfo, Socket } from "node:net";
import rhea, { type ConnectionOptions, type Container, type ReceiverOptions } from "rhea";
import { onTestFinished } from "vitest";

export const fakeLogin = { username: "bridge", password: "fake-password" };

export interface FakeBroker {
  readonly url: string;
  /** Emits rhea's events, such as `message` and `sendable`. The test supplies the behaviour. */
  readonly events: Container;
  dropConnections(): void;
  /** Stops accepting connections, and leaves the open ones alone. */
  stopListening(): void;
}

/** Listens on loopback until the current test ends. It accepts `fakeLogin` and every link. */
export async function startFakeBroker(
  options: ReceiverOptions & Pick<ConnectionOptions, "properties" | "session_buffer_size"> = {},
): Promise<FakeBroker> {
  const events = rhea.create_container({ autoaccept: false, ...options });
  events.sasl_server_mechanisms.enable_plain(
    (username: string, password: string) =>
      username === fakeLogin.username && password === fakeLogin.password,
  );
  events.on("sender_open", ({ sender }) => sender.set_source({ address: sender.source.address }));
  events.on("receiver_open", ({ receiver }) =>
    receiver.set_target({ address: receiver.target?.address }),
  );
  for (const event of ["disconnected", "connection_error", "error"]) events.on(event, () => {});

  const server = events.listen({ host: "127.0.0.1", port: 0, ...options });
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket));
  await once(server, "listening");
  function dropConnections(): void {
    for (const socket of sockets) socket.destroy(new Error("Dropped by the test."));
  }
  onTestFinished(() => {
    dropConnections();
    server.close();
  });
  const url = `amqp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, events, dropConnections, stopListening: () => void server.close() };
}
