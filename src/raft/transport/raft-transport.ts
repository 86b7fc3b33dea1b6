import type { Message } from "../core/types.ts";
import type { RaftMember, StoredSnapshot } from "../storage/snapshot-store.ts";

/** Receives what a transport has to report. */
export interface TransportHandler {
  /** A message from a peer. */
  receive(message: Message): void;
  /** A snapshot from a peer. Resolves when it is stored and passed to raft; rejects otherwise. */
  receiveSnapshot(
    message: Message,
    snapshot: StoredSnapshot,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
  /** Messages to this peer were lost. `isGone`: its address refuses connections, so its process has stopped. */
  unreachable(raftId: number, isGone?: boolean): void;
  /** Not even the kernel of this peer's host answers, so the peer is more than slow. */
  hostSilent?(raftId: number): void;
  /** How many times longer than usual the transport should wait for peers. */
  patience?(): number;
}

/** Transports messages between members. Messages may be lost, delayed and reordered, but not altered. */
export interface RaftTransport {
  /** Must be called once, before anything is sent. */
  start(handler: TransportHandler): void;
  /**
   * Sets the members that may be contacted, and closes connections to all others. The list may contain the node itself.
   */
  setMembers(members: readonly RaftMember[]): void;
  /**
   * Queues the message for `message.to` and returns immediately. When the queue is full, the oldest message is dropped.
   */
  send(message: Message): void;
  /**
   * Resolves when the peer has received the whole snapshot; rejects otherwise, at the latest after a timeout. `read`
   * returns the data from the beginning. It is called again after a broken stream, and only the missing part is sent.
   */
  sendSnapshot(
    message: Message,
    snapshot: StoredSnapshot,
    read: () => AsyncIterable<Uint8Array>,
  ): Promise<void>;
  /** Whether this peer is connected. */
  reachable(raftId: number): boolean;
  stop(): Promise<void>;
}
