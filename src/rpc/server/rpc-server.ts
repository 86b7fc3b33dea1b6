import type { PeerCertificate, TLSSocket } from "node:tls";
import {
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type UntypedHandleCall,
} from "@grpc/grpc-js";
import { assert, must } from "../../base/assert.ts";
import { withDeadline } from "../../base/async/deadline.ts";
import { capitalize } from "../../base/capitalize.ts";
import { type Clock, systemClock } from "../../base/clock.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { clockProtocol } from "../clock-probe.ts";
import type { IdentitySource } from "../credentials.ts";
import {
  anonymousBytesMax,
  anonymousConnectionsMax,
  anonymousOptions,
  requestBytesMax,
  transportOptions,
} from "../limits.ts";
import { Link } from "../link/link.ts";
import { serviceDefinition } from "../load-proto.ts";
import {
  authorize,
  type NodeRoleName,
  type PeerIdentity,
  parsePeerSubject,
  type RoleRule,
} from "../roles.ts";
import { type LiveStream, type LooseHandler, serveMethod } from "./serve-method.ts";
import { type AuthContext, shortcutInterceptor } from "./shortcut-call.ts";
import { TlsListener } from "./tls-listener.ts";

export interface RpcServerDeps {
  readonly identity: IdentitySource;
  readonly log: Logger;
  readonly clock?: Clock;
  /** Returns the reason to refuse a node with a valid certificate, for example after it was removed. */
  readonly refuse?: (peer: PeerIdentity) => string | undefined;
  /** Whether the cluster has recorded the removal of a node that is refused. That node then stops its tasks. */
  readonly isRemoved?: (peer: PeerIdentity) => boolean;
  /** The maximum number of connections without a certificate. The default is 512. */
  readonly anonymousConnectionsMax?: number;
  /**
   * Returns the current role of a node, which may have been demoted after its certificate became valid at
   * `validFromMs`.
   */
  readonly roleOf?: (peer: PeerIdentity, validFromMs: () => number) => NodeRoleName;
}

/** Accepts a link from a node and returns the handler of its messages. Throws to refuse the link. */
export type LinkAcceptor = (nodeId: string, link: Link) => (bytes: Buffer) => void;

/** The permitted callers of a method, and the largest request that they may send. */
interface RequestLimit {
  readonly rule: RoleRule;
  readonly bytesMax: number;
}

/** A handler of any type in `ServiceHandlers`. The definition of the service determines which. */
type AnyHandler = (...args: never[]) => Promise<unknown>;
const grpcProtocol = "h2";

/**
 * Serves gRPC and links (lightweight message channels over TLS) on one port. Every method has a rule for who may call
 * it. Callers are identified by their TLS certificate, which must come from our root and cluster.
 */
export class RpcServer {
  readonly #deps: RpcServerDeps;
  readonly #log: Logger;
  /** Serves callers with a certificate. */
  readonly #server: Server;
  /** Serves the same methods to callers without a certificate, with stricter limits. */
  readonly #anonymousServer: Server;
  readonly #listener: TlsListener;
  readonly #live = new Set<LiveStream>();
  /** The limits of each method, by path. */
  readonly #requestLimits = new Map<string, RequestLimit>();
  #anonymousConnections = 0;

  constructor(deps: RpcServerDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "rpc-server" });
    const bytesMax = (path: string, caller: AuthContext): number => this.#bytesMax(path, caller);
    this.#server = new Server({
      ...transportOptions,
      interceptors: [shortcutInterceptor(bytesMax)],
    });
    this.#anonymousServer = new Server({
      ...anonymousOptions,
      interceptors: [shortcutInterceptor()],
    });
    this.#listener = new TlsListener(deps.identity, this.#log);
    // TLS is done by the listener, and each call checks its caller.
    const credentials = ServerCredentials.createInsecure();
    const injector = this.#server.createConnectionInjector(credentials);
    const anonymous = this.#anonymousServer.createConnectionInjector(credentials);
    this.#listener.handle(clockProtocol, (socket) => {
      socket.write(String(Math.round(this.#nowMs())));
      socket.destroySoon();
    });
    this.#listener.handle(grpcProtocol, (socket) => {
      if (socket.authorized) injector.injectConnection(socket);
      else if (this.#admitAnonymous(socket)) anonymous.injectConnection(socket);
    });
  }

  /**
   * Adds the service `skep.<service>`, before or after `listen`. Both `handlers` (`ServiceHandlers<…>`, in
   * lower camel case) and `roles` (names as in the proto file) must contain all of its methods. `definition`
   * is only needed for services that are not in our proto files.
   */
  add(
    service: string,
    handlers: Readonly<Record<string, AnyHandler>>,
    roles: Readonly<Record<string, RoleRule>>,
    definition: ServiceDefinition = serviceDefinition(service),
  ): void {
    const methods = Object.keys(definition);
    for (const name of [...Object.keys(roles), ...Object.keys(handlers).map(capitalize)]) {
      assert(methods.includes(name), `service ${service} has no method ${name}`);
    }
    const implementation: Record<string, UntypedHandleCall> = {};
    for (const [name, method] of Object.entries(definition)) {
      const handler = must(handlers[lowerFirst(name)], `handler of ${service}.${name}`);
      const rule = must(roles[name], `role rule of ${service}.${name}`);
      const { requestStream, responseStream } = method;
      implementation[name] = serveMethod(
        {
          name: `${service}.${name}`,
          handler: handler as LooseHandler,
          rule,
          requestStream,
          responseStream,
        },
        {
          peerFrom: (certificate) => this.#peerFrom(certificate),
          checkDates: (address) => this.#checkDates(this.#listener.connectionFrom(address)),
          live: this.#live,
          log: this.#log,
        },
      );
      const bytesMax = requestBytesMax(`${service}.${name}`, rule);
      this.#requestLimits.set(method.path, { rule, bytesMax });
    }
    for (const server of this.#servers) server.addService(definition, implementation);
  }

  /** Accepts links for `protocol` from permitted nodes, until `removeLinks` is called. */
  addLinks(protocol: string, rule: RoleRule, accept: LinkAcceptor): void {
    this.#listener.handle(protocol, (socket) => {
      let handleMessage: (bytes: Buffer) => void = () => {};
      const link = new Link(
        {
          socket,
          sendsPings: false,
          clock: this.#deps.clock ?? systemClock,
          address: formatHostPort(socket.remoteAddress ?? "unknown", socket.remotePort ?? 0),
        },
        { onOpen() {}, onDrain() {}, onEnd() {}, onMessage: (bytes) => handleMessage(bytes) },
      );
      try {
        const nodeId = this.#admit(socket, rule, (error) => link.close(error));
        handleMessage = accept(nodeId, link);
        link.open();
      } catch (error) {
        link.close(error);
      }
    });
  }

  /** Passes raw TLS connections for `protocol` to `accept` if the node is authorized, and closes all others. */
  addSockets(
    protocol: string,
    rule: RoleRule,
    accept: (nodeId: string, socket: TLSSocket) => void,
  ): void {
    this.#listener.handle(protocol, (socket) => {
      const close = (): void => void socket.destroy();
      try {
        accept(this.#admit(socket, rule, close), socket);
      } catch {
        close();
      }
    });
  }

  /** Queues new links for `protocol`, unread, until the returned function is called. */
  holdLinks(protocol: string): () => void {
    return this.#listener.hold(protocol);
  }

  /** Accepts no new links for that protocol. Existing ones stay open. */
  removeLinks(protocol: string): void {
    this.#listener.handle(protocol, undefined);
  }

  /**
   * Must be called when nodes were removed or changed their role. Ends those of their open streams and links
   * that they are no longer permitted to use, with PERMISSION_DENIED.
   */
  recheck(nodeIds: "all" | ReadonlySet<string>): void {
    for (const stream of [...this.#live]) {
      if (nodeIds !== "all" && !nodeIds.has(stream.nodeId)) continue;
      try {
        stream.check();
      } catch (error) {
        stream.terminate(error);
      }
    }
  }

  /** Removes a service. New calls fail with UNIMPLEMENTED. */
  remove(service: string): void {
    for (const server of this.#servers) server.removeService(serviceDefinition(service));
  }

  /**
   * Listens at "ip:port" and resolves with the port, which the system chooses for port 0. Throws UNAVAILABLE when it is
   * in use.
   */
  listen(address: string): Promise<number> {
    return this.#listener.listen(address);
  }

  /** The connection of a call with this `remoteAddress`, while it is open. */
  connectionFrom(remoteAddress: string): TLSSocket | undefined {
    return this.#listener.connectionFrom(remoteAddress);
  }

  /** Accepts no new calls, and ends active ones after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#listener.close();
    const done = Promise.all(
      this.#servers.map(
        (server) => new Promise<void>((resolve) => server.tryShutdown(() => resolve())),
      ),
    );
    try {
      await withDeadline(this.#deps.clock ?? systemClock, graceMs, "rpc server stop", done);
    } catch (error) {
      if (!isClusterError(error, "DEADLINE_EXCEEDED")) throw error;
      for (const server of this.#servers) server.forceShutdown();
    } finally {
      this.#listener.destroy();
    }
  }

  get #servers(): readonly Server[] {
    return [this.#server, this.#anonymousServer];
  }

  /** Authorizes the caller and returns its node id, or throws. `terminate` is called if its access is revoked later. */
  #admit(socket: TLSSocket, rule: RoleRule, terminate: LiveStream["terminate"]): string {
    this.#checkDates(socket);
    const certificate = certificateOf(socket);
    const check = (): PeerIdentity => {
      const peer = this.#peerFrom(certificate);
      authorize(rule, peer, String(socket.alpnProtocol));
      return must(peer, "a peer with a role");
    };
    const stream: LiveStream = { nodeId: check().nodeId, check, terminate };
    this.#live.add(stream);
    socket.once("close", () => this.#live.delete(stream));
    return stream.nodeId;
  }

  /** Throws UNAUTHENTICATED if the caller's certificate was refused because of its dates. */
  #checkDates(socket: TLSSocket | undefined): void {
    if (!/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(String(socket?.authorizationError))) return;
    const { valid_from: from, valid_to: to } = socket?.getPeerCertificate() ?? {};
    const now = new Date(this.#nowMs()).toISOString();
    throw new ClusterError(
      "UNAUTHENTICATED",
      `the caller's certificate is valid from ${from} to ${to}, but the clock of the called node shows ${now}; check both clocks`,
    );
  }

  #nowMs(): number {
    return (this.#deps.clock ?? systemClock).now();
  }

  /** Counts a connection without a certificate. Closes it and returns false when there are too many. */
  #admitAnonymous(socket: TLSSocket): boolean {
    if (
      this.#anonymousConnections >= (this.#deps.anonymousConnectionsMax ?? anonymousConnectionsMax)
    ) {
      this.#log.debug({}, "too many connections without a certificate");
      socket.destroy();
      return false;
    }
    this.#anonymousConnections += 1;
    socket.once("close", () => {
      this.#anonymousConnections -= 1;
    });
    return true;
  }

  /** The largest request that this caller may send. Called before the request is received. */
  #bytesMax(path: string, caller: AuthContext): number {
    const limit = this.#requestLimits.get(path);
    if (limit === undefined || limit.bytesMax <= anonymousBytesMax) return anonymousBytesMax;
    try {
      authorize(limit.rule, this.#peerFrom(caller?.sslPeerCertificate), path);
      return limit.bytesMax;
    } catch {
      return anonymousBytesMax; // the call itself will fail with the reason
    }
  }

  #peerFrom(certificate: PeerCertificate | undefined): PeerIdentity | undefined {
    if (certificate === undefined) return undefined;
    const peer = parsePeerSubject(certificate.subject, this.#deps.identity.current().clusterId);
    if (peer instanceof Error) throw new ClusterError("UNAUTHENTICATED", peer.message);
    const refusal = this.#deps.refuse?.(peer);
    if (refusal !== undefined) {
      const details = { refused: "node", ...(this.#deps.isRemoved?.(peer) && { removed: "yes" }) };
      throw new ClusterError("PERMISSION_DENIED", refusal, { details });
    }
    const validFromMs = (): number => Date.parse(certificate.valid_from);
    return { ...peer, role: this.#deps.roleOf?.(peer, validFromMs) ?? peer.role };
  }
}

/** The certificate of the other side; undefined unless it was verified with our root. */
function certificateOf(socket: TLSSocket): PeerCertificate | undefined {
  return socket.authorized ? socket.getPeerCertificate() : undefined;
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
