import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { Role } from "../core/types.ts";
import type { RaftStorage } from "../storage/raft-storage.ts";
import type { RaftMember, SnapshotStore } from "../storage/snapshot-store.ts";
import type { LostTerm } from "../transport/delay-report.ts";
import type { RaftTransport } from "../transport/raft-transport.ts";
import type { StateMachine } from "./state-machine.ts";

export interface RaftNodeOptions {
  /** Unique for the lifetime of the cluster. A node that joins again gets a new one. Never 0. */
  readonly raftId: number;
  readonly nodeId: string;
  /** The "host:port" at which other members reach this one. */
  readonly address: string;
  readonly tickMs: number;
  /** Election timeout in ticks. Each member adds a random amount of up to as many ticks again. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /**
   * Number of entries after which a snapshot is made. It is a function because the cluster can change it. Some members
   * make snapshots sooner, see `Snapshotter`.
   */
  readonly snapshotEntries: () => number;
  /** Bytes of entries after which a snapshot is made. */
  readonly snapshotBytes: number;
  /** Number of old snapshots to keep besides the newest. At least one is always kept. */
  readonly oldSnapshots?: () => number;
  /** Number of entries to keep behind a snapshot for followers that lag slightly. */
  readonly keepEntries: number;
  /** Makes this node the first member of a new cluster. Ignored when it has a log. */
  readonly bootstrap?: boolean;
  /** Makes this node the only member and keeps the state in its log. */
  readonly forceNewCluster?: boolean;
  /** Members that a joining node was told of. It needs the leader's address to respond to it. */
  readonly peers?: readonly RaftMember[];
}

export interface RaftNodeDeps {
  readonly storage: RaftStorage;
  readonly snapshots: SnapshotStore;
  readonly transport: RaftTransport;
  readonly stateMachine: StateMachine;
  /** The address at which a member is now. The default is its recorded address. See `RaftNode.refreshMembers`. */
  readonly resolveAddress?: ((member: RaftMember) => string) | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Failover takes 1 to 2 s with these values. */
export const defaultRaftNodeOptions = {
  tickMs: 100,
  electionTicks: 10,
  heartbeatTicks: 1,
  snapshotEntries: () => 10_000,
  snapshotBytes: 32 * 1024 * 1024,
  keepEntries: 500,
} as const;

export interface LeadershipEvent {
  /** Whether this node leads and has applied all entries of earlier terms. */
  readonly isLeader: boolean;
  readonly term: number;
  /** 0 = no leader is known. */
  readonly leaderId: number;
}

export interface RaftNodeStatus {
  readonly raftId: number;
  readonly term: number;
  readonly role: Role;
  /** Whether this node leads and has applied all entries of earlier terms. */
  readonly isLeader: boolean;
  /** 0 = no leader is known. */
  readonly leaderId: number;
  /** How long no leader has been known. */
  readonly leaderlessMs: number;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  /** The last index of the log when this node started. */
  readonly bootIndex: number;
  /** With the addresses from `resolveAddress`. */
  readonly members: readonly RaftMember[];
  /** With the addresses in the log. */
  readonly recordedMembers: readonly RaftMember[];
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** The replication progress of each member; empty on followers. */
  readonly progress: ReadonlyMap<
    number,
    { readonly match: number; readonly recentActive: boolean }
  >;
  readonly pendingProposals: number;
  /** How many times longer than usual the timeouts are. */
  readonly patience: number;
  /** The recent terms whose leaders were replaced although they were running. */
  readonly lostTerms: readonly LostTerm[];
}
