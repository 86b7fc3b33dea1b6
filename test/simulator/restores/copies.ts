import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { CopyInfo } from "../../../src/platform/storage/worker/commands/next-copy-step.ts";

/** The contents of a volume, counted in the time for which a server has written to it. */
export interface Data {
  writtenMs: number;
  /** The part of it in which the host was not cut off from a working swarm. */
  servedMs: number;
}

/** A copy on a simulated disk. */
export interface Copy extends Data {
  readonly id: string;
  readonly name: string;
  state: CopyInfo["state"];
  isSealed: boolean;
  /** The backup from which it was restored. */
  source?: Snapshot;
}

export interface Snapshot extends Readonly<Data> {
  readonly copy: Copy;
  readonly atMs: number;
  readonly uploadedAtMs: number;
}

/** A running container. */
export interface Server {
  readonly service: string;
  readonly copies: readonly Copy[];
  /** When it exits; undefined until it has got a signal. */
  exitAtMs?: number;
  /** Set while its daemon keeps it frozen. */
  pausedBy?: AbortSignal | undefined;
}

/** A task as its node has stored it. */
export interface LocalTask {
  task: Task;
  state: TaskState;
  /** The boot in which its container has started. */
  boot?: number;
  server?: Server;
  isFenced?: boolean;
  isWithdrawn?: boolean;
}
