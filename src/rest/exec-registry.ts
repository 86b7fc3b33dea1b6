import { ClusterError } from "../base/errors.ts";
import type { ExecOptions, StdioSession } from "./backend/containers.ts";

/** An exec instance: a command in a container that is prepared, running or finished. */
export interface ExecRecord {
  readonly id: string;
  /** The user who has created it. */
  readonly owner: string | undefined;
  readonly containerId: string;
  /** Set if the instance was created for a task, whose container may be on another node. */
  readonly taskId?: string;
  readonly options: Omit<ExecOptions, "stdin">;
  readonly attachStdin: boolean;
  readonly attachStdout: boolean;
  readonly attachStderr: boolean;
  /** As the client gave them; "" = the default. */
  readonly detachKeys: string;
  session?: StdioSession;
  started: boolean;
  exitCode?: number;
  /** Resolves when `exitCode` is known, even if no client is attached any more. Absent before the start. */
  ended?: Promise<void>;
}

const recordsMax = 1000;

/** The exec instances of this node. When there are too many, the oldest one that is not running is removed. */
export class ExecRegistry {
  readonly #records = new Map<string, ExecRecord>();

  /** Throws RESOURCE_EXHAUSTED when all instances are running. */
  add(record: ExecRecord): void {
    if (this.#records.size >= recordsMax) this.#removeOldest();
    this.#records.set(record.id, record);
  }

  get(id: string): ExecRecord | undefined {
    return this.#records.get(id);
  }

  /** IDs of the exec instances that run in a container. */
  runningIn(containerId: string): string[] {
    return [...this.#records.values()].flatMap((record) =>
      record.containerId === containerId && record.started && record.exitCode === undefined
        ? [record.id]
        : [],
    );
  }

  #removeOldest(): void {
    for (const [id, record] of this.#records) {
      if (record.started && record.exitCode === undefined) continue;
      this.#records.delete(id);
      return;
    }
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `${recordsMax} commands are running in containers; wait for one to end`,
    );
  }
}
