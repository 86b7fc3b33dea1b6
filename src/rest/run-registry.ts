import { ClusterError } from "../base/errors.ts";
import type { RunSession, StartRun } from "./backend/runs.ts";

/** A `service run` that is prepared, running or finished. */
export interface RunRecord {
  /** The user who has prepared it, with the rights of that time. Nobody else may use it. */
  readonly owner: string;
  readonly attachStdin: boolean;
  /** Absent once it was started. */
  start: StartRun | undefined;
  session?: RunSession;
  exitCode?: number;
}

/** Beyond so many, the oldest one that is not running is forgotten. */
const recordsMax = 1000;

/** The runs that clients have prepared at this daemon, by id. */
export class RunRegistry {
  readonly #records = new Map<string, RunRecord>();

  /** Throws RESOURCE_EXHAUSTED when all are running. */
  add(id: string, record: RunRecord): void {
    if (this.#records.size >= recordsMax) {
      const idle = [...this.#records].find(([, one]) => one.start || one.exitCode !== undefined);
      if (idle === undefined) {
        const text = `${recordsMax} commands are running; wait for one to end`;
        throw new ClusterError("RESOURCE_EXHAUSTED", text);
      }
      this.#records.delete(idle[0]);
    }
    this.#records.set(id, record);
  }

  get(id: string, owner: string): RunRecord | undefined {
    const record = this.#records.get(id);
    return record?.owner === owner ? record : undefined;
  }
}
