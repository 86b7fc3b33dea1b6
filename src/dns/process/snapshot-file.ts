import { readFileSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { isMounted } from "../control/namespace-inode.ts";
import {
  applyUpdate,
  emptyState,
  planUpdate,
  type ResolverState,
  type StateUpdate,
} from "../control/resolver-state.ts";

/**
 * The state for a resolver that restarts while there is no daemon. Nothing else depends on the file, so a full or
 * stalled disk delays no answer. It needs no fsync, because sandboxes do not survive a reboot.
 */
export class SnapshotFile {
  readonly #path: string;
  #saved = emptyState;
  #writing: Promise<void> | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Undefined if the file is missing or damaged, or none of its sandboxes is left. */
  load(): StateUpdate | undefined {
    try {
      const update: StateUpdate = JSON.parse(readFileSync(this.#path, "utf8"));
      return [...applyUpdate(emptyState, update).sandboxes.values()].some(isMounted)
        ? update
        : undefined;
    } catch {
      return undefined;
    }
  }

  /** Begins to write, unless the state is saved already or a write is in progress. The caller repeats it regularly. */
  save(state: ResolverState): void {
    if (state === this.#saved) return;
    this.#writing ??= this.#write(state)
      .catch(() => {})
      .finally(() => {
        this.#writing = undefined;
      });
  }

  async remove(): Promise<void> {
    await this.#writing;
    await rm(this.#path).catch(() => {});
  }

  async #write(state: ResolverState): Promise<void> {
    await writeFile(`${this.#path}.new`, JSON.stringify(planUpdate(emptyState, state)));
    await rename(`${this.#path}.new`, this.#path);
    this.#saved = state;
  }
}
