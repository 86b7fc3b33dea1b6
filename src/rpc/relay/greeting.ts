import type { Duplex } from "node:stream";
import { ClusterError } from "../../base/errors.ts";

// The caller's greeting has the address of the manager that it wants. The relay answers with an empty one when it has
// connected there, and then passes bytes on. A caller that only tests the path sends an empty greeting itself.

/** The name of the protocol in TLS (ALPN). */
export const relayProtocol = "skep-relay/1";

/** More than a jumbo frame, so that no greeting passes a path that loses full-size packets. */
const greetingBytes = 10_000;

export function greeting(address = ""): Buffer {
  const bytes = Buffer.alloc(greetingBytes, " ");
  bytes.write(address);
  return bytes;
}

/** Resolves with the address in the other side's greeting, and leaves what follows unread. */
export function readGreeting(socket: Duplex): Promise<string> {
  return new Promise((resolve, reject) => {
    const onClose = (): void =>
      reject(socket.errored ?? new ClusterError("UNAVAILABLE", "the relay closed the connection"));
    const onReadable = (): void => {
      const bytes: Buffer | null = socket.read(greetingBytes);
      if (bytes?.length !== greetingBytes) return;
      socket.off("readable", onReadable).off("close", onClose);
      resolve(bytes.toString().trimEnd());
    };
    socket.on("readable", onReadable).once("close", onClose);
  });
}
