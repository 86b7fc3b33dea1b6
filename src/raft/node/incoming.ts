import type { RawNode } from "../core/raw-node.ts";
import type { SnapshotStore } from "../storage/snapshot-store.ts";
import type { TransportHandler } from "../transport/raft-transport.ts";
import type { LeaderFailover } from "./leader-failover.ts";
import type { Patience } from "./patience/patience.ts";

export interface IncomingDeps {
  readonly raw: RawNode;
  readonly snapshots: SnapshotStore;
  /** Runs a function that may create work for the core. */
  readonly perform: (change: () => void) => void;
  /** Throws once the node has stopped. */
  readonly checkRunning: () => void;
  readonly applied: () => number;
  readonly failover: LeaderFailover;
  readonly patience: Patience;
}

/** Passes messages from other members to the core. A snapshot's data is stored before its message is handled. */
export function incoming({
  raw,
  snapshots,
  perform,
  checkRunning,
  applied,
  failover,
  patience,
}: IncomingDeps): TransportHandler {
  return {
    patience: () => patience.factor,
    receive: (message) =>
      perform(() => {
        patience.received(message);
        raw.step(message);
      }),
    hostSilent: (raftId) => perform(() => failover.memberStopped(raftId)),
    unreachable: (raftId, isGone = false) =>
      perform(() => {
        raw.reportUnreachable(raftId);
        if (!isGone) return;
        failover.memberStopped(raftId);
        patience.lostTerms.memberGone(raftId);
      }),
    receiveSnapshot: async (message, snapshot, chunks) => {
      checkRunning();
      const { index, term, confState } = snapshot;
      if (index > applied()) await snapshots.save(snapshot, chunks);
      else for await (const _ of chunks); // An outdated or repeated snapshot: the core responds with its commit index.
      const metadata = { index, term, confState };
      perform(() => raw.step({ ...message, snapshot: metadata }));
    },
  };
}
