import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { Message, MessageType } from "../core/types.ts";
import type { RaftMember, StoredSnapshot } from "../storage/snapshot-store.ts";
import { IncomingSnapshots } from "./incoming-snapshots.ts";
import { sendSnapshot } from "./outgoing-snapshot.ts";
import { Peer } from "./peer.ts";
import type { RaftReceiver } from "./raft-service.ts";
import type { RaftTransport, TransportHandler } from "./raft-transport.ts";
import { Senders } from "./senders.ts";

export interface GrpcTransportOptions {
  readonly raftId: number;
  /** Maximum duration of sending a snapshot, in milliseconds; 5 minutes by default. */
  readonly snapshotTimeoutMs?: number;
  /** Whether the cluster's state lists this raft id as removed. Its messages are refused even after a restart. */
  readonly isRemoved?: (raftId: number) => boolean;
  /** Whether messages may pass to and from this node. While they may not, it is like a member that is switched off. */
  readonly admits?: (nodeId: string, address: string | undefined) => boolean;
}

export interface GrpcTransportDeps {
  readonly channels: ChannelPool;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Called when a peer reports that this node no longer belongs to the cluster, with its reason. */
  readonly onRefused?: (reason: string) => void;
}

/**
 * Maximum number of unknown members whose connections are kept for responses. The one that sent a message last replaces
 * the oldest.
 */
const responseLinksMax = 4;
/**
 * The message types that a peer may send back over a link which this node opened: responses to a leader or a candidate.
 */
const responseTypes: ReadonlySet<MessageType> = new Set([
  "MsgAppResp",
  "MsgHeartbeatResp",
  "MsgPreVoteResp",
  "MsgVoteResp",
]);

/** Sends messages over one link per peer, and snapshots by gRPC. `serveRaft` is the receiving side. */
export class GrpcTransport implements RaftTransport {
  readonly #options: GrpcTransportOptions;
  readonly #deps: GrpcTransportDeps;
  readonly #log: Logger;
  readonly #peers = new Map<number, Peer>();
  #nodeIds: ReadonlyMap<number, string> = new Map();
  readonly #abort = new AbortController();
  readonly #senders: Senders;
  /** For members whose address is unknown: how to respond over the link that they opened, by raft id. */
  readonly #respond = new Map<number, (message: Message) => void>();
  readonly #incoming: IncomingSnapshots;
  #handler: TransportHandler | undefined;
  #receiver: RaftReceiver | undefined;

  constructor(options: GrpcTransportOptions, deps: GrpcTransportDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#senders = new Senders(options.isRemoved);
    this.#log = deps.log.child({ module: "raft-transport" });
    this.#incoming = new IncomingSnapshots({}, deps);
  }

  start(handler: TransportHandler): void {
    this.#handler = handler;
    const senders = this.#senders;
    this.#receiver = {
      receive: (nodeId, message, respond) => {
        senders.check(nodeId, message);
        if (!this.#admits(message.from, nodeId)) return;
        if (!this.#peers.has(message.from)) this.#keepResponseLink(message.from, respond);
        handler.receive(message);
      },
      receiveSnapshot: async (nodeId, message, snapshot, parts) => {
        senders.check(nodeId, message);
        if (!this.#admits(message.from, nodeId)) throw notAdmitted(message.from);
        return await this.#incoming.receive(handler, message, snapshot, parts);
      },
    };
  }

  /** The receiver of incoming messages, for `serveRaft`. */
  get handler(): RaftReceiver | undefined {
    return this.#receiver;
  }

  setMembers(members: readonly RaftMember[]): void {
    if (this.#abort.signal.aborted) return;
    this.#senders.setMembers(members);
    this.#nodeIds = new Map(members.map(({ raftId, nodeId }) => [raftId, nodeId]));
    const wanted = new Map(members.map((member) => [member.raftId, member.address]));
    for (const [raftId, peer] of this.#peers) {
      if (wanted.get(raftId) === peer.address) continue;
      peer.stop();
      this.#peers.delete(raftId);
    }
    for (const [raftId, address] of wanted) {
      if (raftId === this.#options.raftId || this.#peers.has(raftId)) continue;
      this.#respond.delete(raftId);
      const onUnreachable = (isGone: boolean): void => this.#handler?.unreachable(raftId, isGone);
      const onResponse = (message: Message): void => this.#onResponse(raftId, message);
      const deps = {
        ...this.#deps,
        log: this.#log,
        onUnreachable,
        onResponse,
        onHostSilent: () => this.#handler?.hostSilent?.(raftId),
        patience: () => this.#handler?.patience?.() ?? 1,
      };
      this.#peers.set(raftId, new Peer(address, deps));
    }
  }

  send(message: Message): void {
    const { to } = message;
    if (!this.#admits(to)) return;
    const peer = this.#peers.get(to);
    if (peer === undefined) this.#respond.get(to)?.(message);
    else peer.send(message);
  }

  async sendSnapshot(
    message: Message,
    snapshot: StoredSnapshot,
    read: () => AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const peer = this.#peers.get(message.to);
    if (peer === undefined) {
      throw new ClusterError("NOT_FOUND", `raft member ${message.to} has no known address`);
    }
    if (!this.#admits(message.to)) throw notAdmitted(message.to);
    await sendSnapshot(
      {
        address: peer.address,
        message,
        snapshot,
        read,
        timeoutMs: this.#options.snapshotTimeoutMs ?? 5 * 60_000,
        signal: this.#abort.signal,
      },
      { ...this.#deps, log: this.#log },
    );
  }

  reachable(raftId: number): boolean {
    if (raftId === this.#options.raftId) return true;
    return this.#peers.get(raftId)?.connected === true && this.#admits(raftId);
  }

  #admits(raftId: number, nodeId = this.#nodeIds.get(raftId)): boolean {
    if (nodeId === undefined) return true;
    return this.#options.admits?.(nodeId, this.#peers.get(raftId)?.address) ?? true;
  }

  // A member that was offline while all others were replaced gets messages from a leader whose address it does not
  // know.
  #keepResponseLink(raftId: number, respond: (message: Message) => void): void {
    this.#respond.delete(raftId);
    this.#respond.set(raftId, respond);
    const [oldest] = this.#respond.keys();
    if (this.#respond.size > responseLinksMax && oldest !== undefined) this.#respond.delete(oldest);
  }

  // The link was opened to the address in the membership, so the peer is known to be this member.
  #onResponse(raftId: number, message: Message): void {
    const { type, from, to } = message;
    if (from !== raftId || to !== this.#options.raftId) return;
    if (responseTypes.has(type) && this.#admits(from)) this.#handler?.receive(message);
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    this.#incoming.stop();
    for (const peer of this.#peers.values()) peer.stop();
    this.#peers.clear();
  }
}

function notAdmitted(raftId: number): ClusterError {
  return new ClusterError("UNAVAILABLE", `raft member ${raftId} is not admitted`);
}
