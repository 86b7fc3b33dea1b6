import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP, isIPv4, isIPv6 } from "node:net";
import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { formatHostPort, splitHostPort } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { nftApply } from "../../network/kernel/commands.ts";

// Tests the path between the WireGuard ports of a joining node and the leader. Both send from these very ports, as
// WireGuard will, so the test also passes if only one side is open, or if two stateful firewalls each see a reply.

/** A datagram is the probe's id and one of these bytes. Both sides send `hello`; the leader answers `heard`. */
const steps = { hello: 0, heard: 1, done: 2 };
const idBytes = 16;
const pauseMs = 200;
/** The leader tries for longer, because it starts first. */
const rounds = { joiner: 25, leader: 50 };
/** Further joins are refused until a probe has ended. */
const probesMax = 256;

/** What the leader tells the joining node. */
export interface JoinProbe {
  readonly id: Buffer;
  /** "ip:port" of WireGuard on the leader. */
  readonly endpoint: string;
}

/** The joining node's side. Resolves with whether datagrams pass in both directions. Its `port` must be free. */
export async function reachesLeader(
  { id, endpoint }: JoinProbe,
  port: number,
  clock: Clock,
): Promise<boolean> {
  const link = await ProbeLink.open(id, port, endpoint);
  const heard = new AbortController();
  link.onStep((step, reply) => {
    if (step === steps.hello) void reply(steps.hello);
    if (step === steps.heard) void reply(steps.done).then(() => heard.abort());
  });
  await link.greet(rounds.joiner, clock, heard.signal);
  await link.close();
  return heard.signal.aborted;
}

export interface JoinProbesDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly stopping: AbortSignal;
}

/** The leader's side. */
export class JoinProbes {
  readonly #options: { readonly port: number; readonly tablePrefix: string };
  readonly #deps: JoinProbesDeps;
  #running = 0;

  constructor(options: { port: number; tablePrefix: string }, deps: JoinProbesDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Starts to answer the node at `joiner` ("ip:port"). Resolves with null if this host cannot do that. */
  async start(ownAddress: string, joiner: string): Promise<JoinProbe | null> {
    if (isIP(splitHostPort(joiner, 0).host) === 0)
      throw invalidArgument("the endpoint of a joining node must be an IP address and a port");
    if (this.#running >= probesMax)
      throw new ClusterError("RESOURCE_EXHAUSTED", "too many nodes join at once; try again");
    const { port, tablePrefix } = this.#options;
    const id = Buffer.from(this.#deps.random.bytes(idBytes));
    this.#running += 1;
    let link: ProbeLink | undefined;
    try {
      link = await ProbeLink.open(id, 0, joiner);
      const table = `inet ${tablePrefix}${link.port}`;
      await nftApply(undefined, redirectRules(table, id, port, link.port));
      void this.#answer(link, table);
      return { id, endpoint: formatHostPort(ownAddress, port) };
    } catch (err) {
      this.#running -= 1;
      await link?.close();
      this.#deps.log.warn({ err, joiner }, "cannot test the WireGuard port for a joining node");
      return null;
    }
  }

  async #answer(link: ProbeLink, table: string): Promise<void> {
    const { clock, log, stopping } = this.#deps;
    const done = new AbortController();
    link.onStep((step, reply) => {
      if (step === steps.hello) void reply(steps.heard);
      if (step === steps.done) done.abort();
    });
    await link.greet(rounds.leader, clock, AbortSignal.any([done.signal, stopping]));
    await nftApply(undefined, `delete table ${table}`).catch((err: unknown) =>
      log.warn({ err }, "cannot remove the rules of a joining node's probe"),
    );
    await link.close();
    this.#running -= 1;
  }
}

// WireGuard holds the leader's port, and ignores strangers. So the probe's datagrams change their port after the host's
// firewall has seen them come in, and before it and connection tracking see them go out.
function redirectRules(table: string, id: Buffer, port: number, socketPort: number): string {
  const isProbe = `@th,64,${idBytes * 8} 0x${id.toString("hex")}`;
  return `table ${table} {
  chain input {
    type filter hook input priority 1000;
    udp dport ${port} ${isProbe} udp dport set ${socketPort}
  }
  chain output {
    type filter hook output priority -400;
    udp sport ${socketPort} ${isProbe} udp sport set ${port}
  }
}
`;
}

/** A UDP socket that exchanges the datagrams of one probe with its peer. */
class ProbeLink {
  readonly #socket: Socket;
  readonly #id: Buffer;
  readonly #peer: { readonly host: string; readonly port: number };

  private constructor(socket: Socket, id: Buffer, peer: { host: string; port: number }) {
    this.#socket = socket;
    this.#id = id;
    this.#peer = peer;
  }

  static async open(id: Buffer, port: number, endpoint: string): Promise<ProbeLink> {
    const peer = splitHostPort(endpoint, 0);
    // WireGuard listens on both families, and the peer may use the other one. IPv4 peers get mapped addresses.
    const dualStack = await bind("udp6", port).catch((error: unknown) => {
      if (isIPv6(peer.host)) throw error;
    });
    if (!dualStack) return new ProbeLink(await bind("udp4", port), id, peer);
    const host = isIPv4(peer.host) ? `::ffff:${peer.host}` : peer.host;
    return new ProbeLink(dualStack, id, { ...peer, host });
  }

  get port(): number {
    return this.#socket.address().port;
  }

  /** `reply` sends to the source of the datagram, which differs from the peer's endpoint behind NAT. */
  onStep(listener: (step: number, reply: (step: number) => Promise<void>) => void): void {
    this.#socket.on("message", (message, from) => {
      if (message.length !== idBytes + 1 || !message.subarray(0, idBytes).equals(this.#id)) return;
      listener(message.readUInt8(idBytes), (step) => this.#send(step, from.address, from.port));
    });
  }

  /** Sends `hello` at most `count` times, until `signal` is aborted. */
  async greet(count: number, clock: Clock, signal: AbortSignal): Promise<void> {
    for (let round = 0; round < count && !signal.aborted; round += 1) {
      await this.#send(steps.hello, this.#peer.host, this.#peer.port);
      await sleep(clock, pauseMs, signal).catch(() => {});
    }
  }

  close(): Promise<void> {
    return new Promise((resolve) => this.#socket.close(resolve));
  }

  // An error from a firewall or a missing route is treated like a lost packet.
  async #send(step: number, host: string, port: number): Promise<void> {
    const datagram = Buffer.concat([this.#id, Buffer.of(step)]);
    await new Promise((resolve) => this.#socket.send(datagram, port, host, resolve)).catch(
      () => {},
    );
  }
}

async function bind(type: "udp4" | "udp6", port: number): Promise<Socket> {
  const socket = createSocket(type);
  try {
    await once(socket.bind(port), "listening");
  } catch (error) {
    socket.close();
    throw error;
  }
  return socket.on("error", () => {}); // Receive errors count as packet loss.
}
