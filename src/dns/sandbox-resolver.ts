import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { closeSync } from "node:fs";
import { createServer, type Server, type Socket as TcpSocket } from "node:net";
import { type Clock, sleep } from "../base/clock.ts";
import { duplicateSocket, sendDatagram } from "../base/kernel/namespace-socket.ts";
import type { Logger } from "../base/log.ts";
import { headerBytes, headerOffsets } from "./check-query.ts";
import type { Forwarder } from "./handlers/forward.ts";
import type { Upstreams } from "./handlers/forward-settings.ts";
import type { Forwarded } from "./handlers/ipv6-preference.ts";
import { relayResponse, resolveLocally } from "./handlers/resolve.ts";
import type { ResolverSockets } from "./sockets/resolver-sockets.ts";
import type { Transport } from "./sockets/upstream-channel.ts";
import { serveConnection } from "./tcp-connection.ts";
import { truncate } from "./truncate.ts";
import {
  isTruncated,
  type Query,
  readQuery,
  responseCodes,
  rotateAnswer,
  withId,
  writeError,
  writeFormatError,
} from "./wire.ts";
import type { Zone } from "./zone.ts";

/** Further connections are closed. */
const connectionsMax = 512;
const connectionIdleMs = 10_000;
const tcpAnswerBytesMax = 65_535;
/**
 * Queries of one sandbox that are forwarded at the same time, as with Docker. Further ones are dropped, and their
 * clients send them again. The limit is below the forwarder's, which all sandboxes share.
 */
const forwardedMax = 1_024;
const cachedAnswersMax = 256;
const cachedQueryBytesMax = 300;
/** A TCP connection that is still open after this time of draining is closed. */
const drainMsMax = 15_000;
const drainPollMs = 100;

interface SandboxResolverDeps {
  readonly zone: () => Zone;
  readonly upstreams: () => Upstreams;
  readonly forwarder: Forwarder;
  /** False if the forwarder belongs to this sandbox alone, and sends from inside it. */
  readonly forwardsFromHost: boolean;
  /** See `Ipv6Preference.withholds`. */
  readonly withholds?: (forwarded: Omit<Forwarded, "namespacePath">) => Promise<boolean>;
  readonly log: Logger;
  readonly clock: Clock;
}

/**
 * The DNS resolver of one sandbox (a container's network namespace). Answers from its zone of cluster names, and
 * forwards other queries.
 */
export class SandboxResolver {
  readonly sockets: ResolverSockets;
  readonly #deps: SandboxResolverDeps;
  readonly #connections = new Set<TcpSocket>();
  /** Encoded answers for the current zone, by the query's bytes without its id. */
  readonly #answers = new Map<
    string,
    { readonly answer: Buffer; readonly questionBytes: number }
  >();
  #cachedZone: Zone | undefined;
  #udp: Socket | undefined;
  #tcp: Server | undefined;
  /**
   * A duplicate of the UDP socket, used only for sending while draining. Node cannot stop reading a socket without
   * closing it.
   */
  #drainingUdp: number | undefined;
  #rotation = 0;
  #forwardedCount = 0;

  /** Takes over the sockets. Queries wait in them until `listen` is called. */
  constructor(sockets: ResolverSockets, deps: SandboxResolverDeps) {
    this.sockets = sockets;
    this.#deps = deps;
  }

  /** Idempotent. */
  listen(): void {
    if (this.#udp !== undefined) return;
    const onError = (err: Error) => this.#deps.log.warn({ err }, "a sandbox's resolver failed");
    // Node's own lookup would parse each client's address and put the answer off to the next tick.
    const udp = createSocket({ type: "udp4", lookup: (ip, _options, done) => done(null, ip, 4) });
    udp.on("message", (packet, peer) => this.#onDatagram(packet, peer));
    this.#udp = udp.on("error", onError).bind({ fd: this.sockets.udp });
    const tcp = createServer({ allowHalfOpen: true }, (socket) => this.#onConnection(socket));
    tcp.maxConnections = connectionsMax;
    this.#tcp = tcp.on("error", onError).listen({ fd: this.sockets.tcp });
  }

  /** Either this or `drain` must be called once. */
  close(): void {
    this.#stopListening();
    for (const socket of this.#connections) socket.destroy();
  }

  /** Finishes in-flight queries, and leaves new ones to the successor process that shares the sockets. */
  async drain(): Promise<void> {
    const udp = duplicateSocket(this.sockets.udp);
    this.#drainingUdp = udp;
    this.#stopListening();
    const isBusy = () => this.#forwardedCount + this.#connections.size > 0;
    for (let waitedMs = 0; isBusy() && waitedMs < drainMsMax; waitedMs += drainPollMs)
      await sleep(this.#deps.clock, drainPollMs);
    for (const socket of this.#connections) socket.destroy();
    this.#drainingUdp = undefined;
    closeSync(udp);
  }

  #stopListening(): void {
    // Before `listen`, no Node socket owns the file descriptors, so close them directly.
    if (this.#udp === undefined) closeSync(this.sockets.udp);
    if (this.#tcp === undefined) closeSync(this.sockets.tcp);
    if (!this.#deps.forwardsFromHost) this.#deps.forwarder.close();
    this.#udp?.close();
    this.#tcp?.close();
    this.#udp = undefined;
    this.#tcp = undefined;
  }

  // Send errors are ignored: they only mean that the client has closed its socket.
  #send(answer: Buffer, { address, port }: RemoteInfo): void {
    if (this.#drainingUdp === undefined) this.#udp?.send(answer, port, address);
    else sendDatagram(this.#drainingUdp, answer, address, port);
  }

  // A malformed packet may leave one query unanswered, but must never stop the process.
  #onDatagram(packet: Buffer, peer: RemoteInfo): void {
    // Only a forged packet has the source port 0, to which no answer can be sent.
    if (peer.port === 0) return;
    const zone = this.#zone();
    if (zone === undefined) return;
    const reply = (answer: Buffer) => this.#send(answer, peer);
    const cached = this.#cachedAnswer(packet, zone);
    if (cached !== undefined) reply(cached);
    else
      this.#answerDatagram(packet, zone, reply).catch((error: unknown) => this.#onFailure(error));
  }

  async #answerDatagram(
    packet: Buffer,
    zone: Zone,
    reply: (answer: Buffer) => void,
  ): Promise<void> {
    const query = readQuery(packet);
    if (query === undefined) {
      const error = writeFormatError(packet);
      if (error !== undefined) reply(error);
      return;
    }
    const local = this.#resolve(query, zone, query.udpBytes);
    if (local !== undefined) {
      this.#cache(packet, query, local);
      reply(local);
      return;
    }
    const answer = await this.#forward(query, zone, "udp");
    if (answer !== undefined) reply(truncate(answer, query, query.udpBytes));
  }

  #onFailure(error: unknown): void {
    this.#deps.log.warn({ err: error }, "cannot answer a container's DNS query");
  }

  #onConnection(socket: TcpSocket): void {
    this.#connections.add(socket);
    let pending = 0;
    // A client that waits for a forwarded query is not idle. Writing the response restarts the timeout.
    socket.setTimeout(connectionIdleMs).on("timeout", () => pending === 0 && socket.destroy());
    socket.on("error", () => {});
    socket.on("close", () => this.#connections.delete(socket));
    const answer = (packet: Buffer) => {
      pending += 1;
      return this.#answerStream(packet)
        .catch((error: unknown) => void this.#onFailure(error))
        .finally(() => {
          pending -= 1;
        });
    };
    void serveConnection(socket, answer);
  }

  async #answerStream(packet: Buffer): Promise<Buffer | undefined> {
    const zone = this.#zone();
    const query = readQuery(packet);
    if (zone === undefined) return undefined;
    if (query === undefined) return writeFormatError(packet);
    return (
      this.#resolve(query, zone, tcpAnswerBytesMax) ?? (await this.#forward(query, zone, "tcp"))
    );
  }

  #resolve(query: Query, zone: Zone, bytesMax: number) {
    this.#rotation = (this.#rotation + 1) >>> 0;
    return resolveLocally(query, zone, this.#rotation, bytesMax, this.#deps.forwardsFromHost);
  }

  async #forward(query: Query, zone: Zone, transport: Transport): Promise<Buffer | undefined> {
    const { forwarder, upstreams, withholds } = this.#deps;
    if (this.#forwardedCount >= forwardedMax || forwarder.isFull) return undefined;
    this.#forwardedCount += 1;
    try {
      const ask = (asked: Query) => forwarder.forward(asked, transport, upstreams());
      const response = await ask(query);
      if (response !== undefined && (await withholds?.({ query, response, ask })))
        return writeError(query, responseCodes.noError);
      return relayResponse(query, zone, response);
    } finally {
      this.#forwardedCount -= 1;
    }
  }

  // If the zone cannot be built, the query stays unanswered and the client repeats it.
  #zone(): Zone | undefined {
    try {
      return this.#deps.zone();
    } catch (err) {
      this.#deps.log.error({ err }, "cannot build a sandbox's DNS zone");
      return undefined;
    }
  }

  #cachedAnswer(packet: Buffer, zone: Zone): Buffer | undefined {
    if (zone !== this.#cachedZone) {
      this.#answers.clear();
      this.#cachedZone = zone;
    }
    if (packet.length < headerBytes || packet.length > cachedQueryBytesMax) return undefined;
    const cached = this.#answers.get(cacheKeyOf(packet));
    if (cached === undefined) return undefined;
    rotateAnswer(cached.answer, cached.questionBytes);
    return withId(cached.answer, packet.readUInt16BE(headerOffsets.id));
  }

  #cache(packet: Buffer, { question }: Query, answer: Buffer): void {
    if (packet.length > cachedQueryBytesMax || this.#answers.size >= cachedAnswersMax) return;
    // Rotating a truncated answer would never bring up the addresses that did not fit.
    if (isTruncated(answer)) return;
    // Cache a copy, because it is rotated in place while the original may still be queued for sending.
    this.#answers.set(cacheKeyOf(packet), {
      answer: Buffer.from(answer),
      questionBytes: question.length,
    });
  }
}

/** The query's bytes after its id. */
function cacheKeyOf(packet: Buffer): string {
  return packet.toString("latin1", headerOffsets.flags);
}
