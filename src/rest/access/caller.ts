import type { IncomingMessage } from "node:http";
import { isIP, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type PeerCertificate, TLSSocket } from "node:tls";
import { isFingerprint } from "../../api/syntax/users/public-keys.ts";
import { assumeUserPath, isUserName, userNameRule } from "../../api/wire/access.ts";
import { readPeerUid } from "../../base/kernel/peer-user.ts";
import { descriptorOf } from "../../base/kernel/socket-options.ts";
import { empty, type Reply } from "../http/reply.ts";

/** Who is at the other end of a connection. */
export interface Caller {
  /** "socket" stands for unix sockets and loopback ports without TLS, to which no roles apply. */
  readonly via: "socket" | "tls" | "ssh";
  readonly user: string;
  /** For a login at the users' account: the fingerprint of its key, or "" until the connection has named it. */
  readonly key?: string;
  /** An IP address, or "local". */
  readonly from: string;
  /** The end of the certificate's validity, which a connection may outlast. */
  readonly untilMs?: number;
  disconnect(): void;
}

/** Knows the caller of each open connection. */
export class Callers {
  readonly #known = new WeakMap<Duplex, Caller>();

  of(socket: Socket): Caller {
    const caller = this.#known.get(socket) ?? identify(socket);
    this.#known.set(socket, caller);
    return caller;
  }

  /** Takes all rights from a new connection of the users' account. */
  awaitKey(socket: Socket): void {
    this.#known.set(socket, { ...identify(socket), via: "ssh", key: "" });
  }

  /** A channel has the caller of the connection that carries it. */
  inherit(channel: Duplex, caller: Caller): void {
    this.#known.set(channel, caller);
  }

  /**
   * Answers the request by which `skep system dial-stdio` names its user or key. Undefined for other requests,
   * and for connections that already have a user: they can never get another one.
   */
  assume({ method, url = "", socket }: IncomingMessage): Reply | undefined {
    if (method !== "POST" || !url.startsWith(`${assumeUserPath}?`)) return undefined;
    const caller = this.of(socket);
    const query = new URLSearchParams(url.slice(assumeUserPath.length));
    const [user = "", key = "", ip = ""] = ["user", "key", "from"].map(
      (one) => query.get(one) ?? "",
    );
    const from = isIP(ip) ? ip : "local";
    if (caller.key === "" && isFingerprint(key)) {
      this.#known.set(socket, { ...caller, user: key, key, from });
      return empty(204);
    }
    if (caller.via !== "socket") return undefined;
    if (!isUserName(user)) {
      return { kind: "json", status: 400, body: { message: `a user's name has ${userNameRule}` } };
    }
    this.#known.set(socket, { ...caller, via: "ssh", user, from });
    return empty(204);
  }
}

/** The user's name in a certificate. Without exactly one common name, it is one that no access file can hold. */
export function commonName(certificate: Partial<PeerCertificate> | null): string {
  const name: unknown = certificate?.subject?.CN;
  return typeof name === "string" ? name : "(no common name)";
}

function identify(socket: Socket): Caller {
  const common = { from: socket.remoteAddress ?? "local", disconnect: () => void socket.destroy() };
  if (socket instanceof TLSSocket) {
    const certificate: PeerCertificate | null = socket.getPeerCertificate(); // null once it is closed
    const untilMs = Date.parse(certificate?.valid_to ?? "") || 0;
    return { ...common, via: "tls", user: commonName(certificate), untilMs };
  }
  const uid = readPeerUid(descriptorOf(socket));
  return { ...common, via: "socket", user: uid === undefined ? "(unknown)" : `uid=${uid}` };
}
