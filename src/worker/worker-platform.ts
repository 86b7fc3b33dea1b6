import type { NodeDescription } from "../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { OrderHandlers } from "../rpc/orders.ts";
import type { AssignmentDelta, AssignmentSet } from "./agent/assignment-set.ts";
import type { HeartbeatMeter } from "./agent/send-heartbeats.ts";
import type { TaskImageSource } from "./executor/create-task-container.ts";
import type { Executor } from "./executor/executor.ts";
import type { TaskStorage } from "./executor/task-storage.ts";
import type { KeptLogs } from "./logs/kept-logs.ts";
import type { AccessLogs } from "./logs/log-publisher.ts";
import type { TaskProxy } from "./paths/watch-paths.ts";
import type { WorkerDeps } from "./worker-options.ts";

/** What the platform adds to a worker, which runs tasks without it too. */
export interface WorkerPlatform {
  /** They start in this order, and stop in reverse. */
  readonly parts: readonly WorkerPart[];
  readonly orders: OrderHandlers;
  readonly taskImages: TaskImageSource;
  readonly storage: TaskStorage;
  readonly edge: Edge;
  readonly logReader: LogReader;
  readonly accessLogs: AccessLogs;
  readonly meter: HeartbeatMeter;
}

/** Something that lives as long as the worker, and follows its session. */
export interface WorkerPart {
  /** Called with the stored assignments, before the worker takes over their tasks. */
  restore?(set: AssignmentSet): Promise<void>;
  /** Called after that, and before the first session. */
  start?(): Promise<void> | void;
  describe?(): Partial<NodeDescription>;
  connected?(leaderAddress: string): void;
  message?(message: SessionMessage): void;
  /** Called before tasks and networks follow the set. All kinds count as changed until a set has been complete. */
  assigned?(set: AssignmentSet, hasChanged: (kind: AssignmentDelta["kind"]) => boolean): void;
  /** Called when a task has a new status. */
  statusChanged?(): void;
  disconnected?(): void;
  refused?(): void;
  /** Also called after a failed start of the worker, which may not have reached this part. */
  stop?(why: "stop" | "leave"): Promise<void> | void;
}

/** Leads requests from outside the cluster to tasks. Like them, it outlives the daemon. */
export interface Edge extends TaskProxy {
  /** For a node that was removed. The assignments of a later session bring it back into service. */
  stopServing(): Promise<void>;
  /** For a machine that shuts down: lets other nodes take over. `shutDown` follows. */
  handOver(): Promise<void>;
  shutDown(): Promise<void>;
  stop(): Promise<void>;
  leave(): Promise<void>;
}

/** Reads the logs of tasks from before the worker takes them over, until the last one is removed. */
export interface LogReader {
  load(): Promise<void>;
  /** Called before a container is removed. */
  remember(): Promise<void>;
  stop(): Promise<void>;
}

/** What a worker gives its parts. Their constructors must not call the functions that it adds. */
export interface WorkerCore extends WorkerDeps {
  readonly keptLogs: KeptLogs;
  readonly assignments: () => AssignmentSet;
  readonly tasks: Executor["states"];
  readonly expectRestart: Executor["expectRestart"];
  readonly onWait: Executor["waitsFor"];
  readonly reportKills: () => void;
  readonly hasHealthCheck: (task: Task) => boolean;
  readonly hasSession: () => boolean;
  readonly describeAgain: () => void;
}
