import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { Peer } from "../gen/skep/Peer.ts";
import type { RpcServer } from "../rpc/server/rpc-server.ts";
import type { FindRestores } from "../scheduler/reservations/place-restores.ts";
import type { Store } from "../store/store.ts";
import type { Transaction } from "../store/store-view.ts";
import type { Loop } from "./common/loop.ts";
import type { ControlApi } from "./control/control-api.ts";
import type { ControlDeps, ControlMethods } from "./control/methods.ts";
import type { AssignmentPart } from "./dispatcher/assignment-index.ts";
import type { Dispatcher } from "./dispatcher/dispatcher.ts";
import type { SessionPart } from "./dispatcher/session-part.ts";
import type { LogBroker } from "./logs/log-broker.ts";
import type { UpdateGates } from "./orchestrator/update-gate.ts";

// The core manager never imports the platform layer (the features that Skep adds on top of Swarm). Instead, the daemon
// plugs the platform into the manager through these interfaces.

/** The parts of a manager that additions may use. */
export interface CoreManager extends ControlDeps {
  /** A wall clock that never runs backwards, even across leader changes. */
  readonly clusterClock: Clock;
  /** See `Leadership.restartAround`. */
  readonly restartLeaderAround: <T>(work: () => Promise<T>) => Promise<T>;
  readonly isLeader: () => boolean;
  readonly leaderAddress: () => string | undefined;
  /** How long this manager has been without a leader. */
  readonly leaderlessMs?: () => number;
  readonly peers: () => readonly Peer[];
}

/** Hooks through which the platform layer extends every manager. */
export interface ManagerAdditions {
  /** Replaces the core's control methods. */
  readonly controlMethods: ControlMethods;
  wrapControl(api: ControlApi): ControlApi;
  /** The time for store records, corrected if this host's clock is known to be wrong. */
  now(): number;
  /** Called before Raft starts, so that no change is missed. */
  prepare(addService: RpcServer["add"]): void;
  start(): void;
  /** Called for each term in which this manager leads. */
  lead(core: CoreLeader): LeaderAdditions;
  /** Called each time the leader's loops have started. */
  onLeading(): void;
  /** Fetches the history that only the manager at this address holds, before that manager is demoted. */
  inheritHistory(address: string): Promise<void>;
  /** First shutdown phase, called before the leadership transfer. `stop` is called after the transfer. */
  quiesce(): Promise<void>;
  stop(): Promise<void>;
}

export interface CoreLeader {
  readonly nodeId: string;
  readonly store: Store;
  readonly dispatcher: Dispatcher;
  readonly logBroker: LogBroker;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** What the platform layer adds to the leader for one term. */
export interface LeaderAdditions {
  readonly sessionParts: readonly SessionPart[];
  readonly assignmentParts: readonly AssignmentPart[];
  readonly updateGates: UpdateGates;
  readonly findRestores: FindRestores;
  /** Loops that start together with the dispatcher. */
  readonly sessionLoops: readonly Loop[];
  /** The writes that convert stored objects. They are committed before the dispatcher starts. */
  migrations(): readonly ((tx: Transaction) => void)[];
  /** Called once the dispatcher runs. */
  loops(): readonly Loop[];
}
