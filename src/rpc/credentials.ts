import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import {
  connect,
  createSecureContext,
  type PeerCertificate,
  type SecureContextOptions,
  type TLSSocket,
} from "node:tls";
import { ChannelCredentials } from "@grpc/grpc-js";
import { backdateRoots } from "../base/backdate-roots.ts";
import { dialOptions } from "../base/dial-options.ts";
import { splitHostPort } from "../base/ip.ts";
import { closeDeadConnections } from "../base/kernel/dead-connections.ts";
import { silenceMsMax } from "./limits.ts";
import { type NodeRoleName, parsePeerSubject } from "./roles.ts";

/**
 * The TLS server name for all managers. TLS needs a name instead of an IP address there, but the name is not
 * verified.
 */
export const tlsServerName = "swarm-manager";

/** The certificate and private key of a node, and the roots that it trusts. */
export interface TlsIdentity {
  /** The certificate chain as PEM, with the node's own certificate first. */
  readonly certificatePem: string;
  readonly privateKeyPem: string;
  /** The root as PEM; during a rotation, both roots. */
  readonly rootCaPem: string;
  readonly nodeId: string;
  readonly role: NodeRoleName;
  readonly clusterId: string;
}

/** Provides the current identity, which renewals and role changes replace. */
export interface IdentitySource {
  current(): TlsIdentity;
  /** Calls `listener` after each change, until the returned function is called. */
  onChange(listener: (identity: TlsIdentity) => void): () => void;
}

/** TLS options that servers and clients have in common. */
export function contextOptions(identity: TlsIdentity): SecureContextOptions {
  return {
    ca: backdateRoots(identity.rootCaPem),
    cert: identity.certificatePem,
    key: identity.privateKeyPem,
    minVersion: "TLSv1.2",
  };
}

/**
 * Credentials for a connection to a manager. The server's certificate must come from our root and belong to a manager
 * of our cluster. Host names are not compared, because managers are reached by address. With the role "worker", any
 * node of the cluster may be the server. For a connection to a relay node, `tunnel` wraps the socket in a stream to the
 * final server.
 */
export function channelCredentials(
  identity: TlsIdentity,
  serverRole: NodeRoleName = "manager",
  tunnel: (socket: Socket) => Duplex = (socket) => socket,
): ChannelCredentials {
  const context = createSecureContext(contextOptions(identity));
  return withDeadPeerDetection(
    ChannelCredentials.createFromSecureContext(context, {
      checkServerIdentity: checkServer(identity, serverRole),
    }),
    tunnel,
  );
}

/**
 * Enables the kernel's dead peer detection on each connection. Patches the connector, the only place where grpc-js
 * exposes the socket.
 */
function withDeadPeerDetection(
  credentials: ChannelCredentials,
  tunnel: (socket: Socket) => Duplex,
): ChannelCredentials {
  const createConnector = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...settings) => {
    const connector = createConnector(...settings);
    const connectSecurely = connector.connect.bind(connector);
    connector.connect = (socket) => {
      closeDeadConnections(socket, silenceMsMax);
      // The cast is safe: grpc-js only passes the socket to `tls.connect`, which accepts any stream.
      return connectSecurely(tunnel(socket) as Socket);
    };
    return connector;
  };
  return credentials;
}

/**
 * Opens a TLS connection for a protocol (ALPN), or one of several, with the same checks as `channelCredentials`. `target` is the node's
 * address, or a stream that leads to the node.
 */
export function dialNode(
  target: string | Duplex,
  protocol: string | readonly string[],
  identity: TlsIdentity,
  serverRole: NodeRoleName,
): TLSSocket {
  const socket = connect({
    ...(typeof target === "string"
      ? { ...dialOptions, ...splitHostPort(target, 0) }
      : { socket: target }),
    ...contextOptions(identity),
    ALPNProtocols: [protocol].flat(),
    servername: tlsServerName,
    checkServerIdentity: checkServer(identity, serverRole),
  });
  if (typeof target !== "string") return socket;
  // Limit the connect time, since the kernel would retransmit the SYN for minutes.
  socket.setTimeout(silenceMsMax, () => socket.destroy(new Error("no answer to a new connection")));
  return socket.once("connect", () => closeDeadConnections(socket.setTimeout(0), silenceMsMax));
}

function checkServer(
  identity: TlsIdentity,
  role: NodeRoleName,
): (host: string, certificate: PeerCertificate) => Error | undefined {
  return (_host, certificate) => {
    const peer = parsePeerSubject(certificate.subject, identity.clusterId);
    if (peer instanceof Error) return peer;
    return peer.role === "manager" || peer.role === role
      ? undefined
      : new Error(
          `the server's certificate belongs to ${peer.role} ${peer.nodeId}, not to a manager`,
        );
  };
}
