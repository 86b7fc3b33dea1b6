import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { Peer } from "../gen/skep/Peer.ts";
import type { RpcServer } from "../rpc/server/rpc-server.ts";
import type { Store } from "../store/store.ts";
import type { Loop } from "./common/loop.ts";
import type { ControlApi } from "./control/control-api.ts";
import type { ControlDeps, ControlMethods } from "./control/methods.ts";
import type { AssignmentPart } from "./dispatcher/assignment-index.ts";
import type { Dispatcher } from "./dispatcher/dispatcher.ts";
import type { SessionPart } from "./dispatcher/session-part.ts";
import type { LogBroker } from "./logs/log-broker.ts";
import type { UpdateGates } from "./orchestrator/update-gate.ts";

// The core imports nothing of the platform. The daemon gives it the platform's parts in these forms.

/** The parts of a manager that additions may use. */
export interface CoreManager extends ControlDeps {
  /** It never goes back when another manager becomes the leader. */
  readonly clusterClock: Clock;
  readonly isLeader: () => boolean;
  readonly leaderAddress: () => string | undefined;
  readonly leaderlessMs?: () => number;
  readonly peers: () => readonly Peer[];
}

export interface ManagerAdditions {
  /** They replace those of the core. */
  readonly controlMethods: ControlMethods;
  wrapControl(api: ControlApi): ControlApi;
  /** The time for the records of the store, if this host's clock is known to be wrong. */
  now(): number;
  /** Called before Raft starts, so that no change is missed. */
  prepare(addService: RpcServer["add"]): void;
  start(): void;
  /** Called for each term in which this manager leads. */
  lead(core: CoreLeader): LeaderAdditions;
  onLeading(): void;
  /** Fetches what only the manager at this address has, before it is demoted. */
  inherit(address: string): Promise<void>;
  /** Called before the leadership is handed over, and `stop` after that. */
  quiet(): Promise<void>;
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

export interface LeaderAdditions {
  readonly sessionParts: readonly SessionPart[];
  readonly assignmentParts: readonly AssignmentPart[];
  readonly updateGates: UpdateGates;
  /** These start with the dispatcher. */
  readonly sessionLoops: readonly Loop[];
  /** Called once the dispatcher runs. */
  loops(): readonly Loop[];
}
