import type { Socket } from "node:net";
import { type Duplex, PassThrough } from "node:stream";
import type { TLSSocket } from "node:tls";
import { duplexOf } from "../../base/duplex-of.ts";
import { dialNode, type TlsIdentity } from "../credentials.ts";
import { greeting, readGreeting, relayProtocol } from "./greeting.ts";

/** A network path to a manager. Both addresses are "host:port". */
export interface ControlPath {
  readonly manager: string;
  /** Undefined for a direct connection. */
  readonly relay?: string | undefined;
}

/**
 * A stream of bytes to the manager through `relay`, which is an address or an open TCP connection. The caller speaks TLS
 * on it, so the relay can neither read nor change anything.
 */
export function openTunnel(relay: string | Socket, manager: string, identity: TlsIdentity): Duplex {
  const socket = dialNode(relay, relayProtocol, identity, "worker").setNoDelay(true);
  const [readable, writable] = [new PassThrough(), new PassThrough()];
  const tunnel = duplexOf(readable, writable);
  // Swallow the relay's errors, since "connection refused" would be mistaken for the manager's response.
  socket.on("error", () => {}).once("close", () => tunnel.destroy());
  tunnel.on("error", () => {}).once("close", () => socket.destroy());
  greet(socket, manager).then(
    () => writable.pipe(socket).pipe(readable),
    () => socket.destroy(),
  );
  return tunnel;
}

/** Opens a TLS connection to the manager for a protocol (ALPN). */
export function dialManager(
  { manager, relay }: ControlPath,
  protocol: string | readonly string[],
  identity: TlsIdentity,
): TLSSocket {
  const target = relay === undefined ? manager : openTunnel(relay, manager, identity);
  return dialNode(target, protocol, identity, "manager");
}

/** Whether the manager's daemon answers full-size packets on this path before the signal aborts. Never rejects. */
export async function probePath(
  path: ControlPath,
  identity: TlsIdentity,
  signal: AbortSignal,
): Promise<boolean> {
  let socket: TLSSocket | undefined;
  const close = (): void => void socket?.destroy();
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    socket = dialManager(path, relayProtocol, identity).on("error", () => {});
    await greet(socket.setNoDelay(true), ""); // a greeting without an address only probes
    return true;
  } catch {
    return false;
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

async function greet(socket: TLSSocket, address: string): Promise<void> {
  socket.once("secureConnect", () => socket.write(greeting(address)));
  await readGreeting(socket);
}
