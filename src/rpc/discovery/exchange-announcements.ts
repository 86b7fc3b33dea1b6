import type { TLSSocket } from "node:tls";
import type { Clock } from "../../base/clock.ts";
import { canonicalIp } from "../../base/ip.ts";
import { dialNode, type TlsIdentity } from "../credentials.ts";
import { parsePeerSubject } from "../roles.ts";
import type { RpcServer } from "../server/rpc-server.ts";
import {
  type Announcement,
  type Contact,
  decodeAnnouncement,
  encodeAnnouncement,
} from "./announcement.ts";

// The discovery protocol. After the TLS handshake the caller sends its announcement, the server replies with its own,
// and the connection ends. It is not a gRPC method, because the caller needs the server's certificate.

/** The name of the protocol in TLS (ALPN). */
export const discoveryProtocol = "skep-discovery/1";
/** A connection is closed after a longer announcement. */
const announcementBytesMax = 16 * 1024;
/** The server closes a connection after this time. */
const serveMs = 10_000;

/** Handles the announcement of a caller whose connection comes from `sourceIp`, and returns the reply. */
export type AnnouncementHandler = (
  caller: { readonly nodeId: string; readonly sourceIp: string },
  announcement: Announcement,
) => Announcement;

/** Replies to the announcements of the cluster's nodes. */
export function serveDiscovery(
  server: Pick<RpcServer, "addSockets">,
  handle: AnnouncementHandler,
  clock: Clock,
): void {
  server.addSockets(discoveryProtocol, "worker", (nodeId, socket) => {
    const timer = clock.setTimer(serveMs, () => socket.destroy());
    socket.once("close", () => timer.cancel());
    const sourceIp = canonicalIp(socket.remoteAddress ?? "") ?? "";
    void readAnnouncement(socket).then((announcement) => {
      if (announcement === undefined) socket.destroy();
      else socket.end(encodeAnnouncement(handle({ nodeId, sourceIp }, announcement)));
    });
  });
}

/**
 * Exchanges announcements with the node at "host:port". Resolves with undefined unless a node of this cluster presents
 * its certificate before the signal aborts. Nothing is sent to any other server. Never rejects.
 */
export async function contactNode(
  address: string,
  own: Announcement,
  identity: TlsIdentity,
  signal: AbortSignal,
): Promise<Contact | undefined> {
  let socket: TLSSocket | undefined;
  const close = (): void => void socket?.destroy();
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    socket = dialNode(address, discoveryProtocol, identity, "worker").on("error", () => {});
    if (!(await completesHandshake(socket))) return undefined;
    const peer = parsePeerSubject(socket.getPeerCertificate().subject, identity.clusterId);
    if (peer instanceof Error) return undefined;
    socket.write(encodeAnnouncement(own));
    return { ...peer, address, announcement: await readAnnouncement(socket) };
  } catch {
    return undefined; // The address is malformed, or the signal had already aborted.
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

function completesHandshake(socket: TLSSocket): Promise<boolean> {
  return new Promise((resolve) => {
    socket.once("secureConnect", () => resolve(true)).once("close", () => resolve(false));
  });
}

// Resolves with undefined if the connection ends first, or if the announcement is malformed or too long.
function readAnnouncement(socket: TLSSocket): Promise<Announcement | undefined> {
  return new Promise((resolve) => {
    let text = "";
    const onData = (chunk: string): void => {
      text += chunk;
      const end = text.indexOf("\n");
      if (end === -1 && text.length <= announcementBytesMax) return;
      socket.off("data", onData);
      resolve(end === -1 ? undefined : decodeAnnouncement(text.slice(0, end)));
    };
    socket.setEncoding("latin1").on("data", onData);
    socket.once("close", () => resolve(undefined));
    if (socket.destroyed) resolve(undefined);
  });
}
