import { type FSWatcher, watch } from "node:fs";
import { pollDelayMs } from "../../base/async/poll-delay.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";

const pollMs = 2000;

export interface ExitWatcherDeps {
  /** Records the exit of one container, or of all. */
  readonly checkExits: (id?: string) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Calls `checkExits` when a container may have exited. conmon then writes a file with the container's id as its name.
 */
export class ExitWatcher {
  readonly #folder: string;
  readonly #deps: ExitWatcherDeps;
  #watcher: FSWatcher | undefined;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(folder: string, deps: ExitWatcherDeps) {
    this.#folder = folder;
    this.#deps = deps;
  }

  start(): void {
    // inotify is fast but may fail or lose events, so all containers are also checked regularly.
    this.#watcher = watch(this.#folder, (_event, name) => {
      if (name !== null) void this.#check(name);
    });
    this.#watcher.on("error", (err) => {
      this.#deps.log.warn({ err }, "cannot watch for container exits; polling instead");
    });
    this.#watcher.unref();
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#watcher?.close();
    this.#timer?.cancel();
  }

  async #check(id?: string): Promise<void> {
    if (this.#stopped) return;
    try {
      await this.#deps.checkExits(id);
    } catch (err) {
      this.#deps.log.warn(
        { err, containerId: id },
        "could not record the exit of a container; will retry",
      );
    }
  }

  #schedule(): void {
    if (this.#stopped) return;
    this.#timer = this.#deps.clock.setTimer(pollDelayMs(this.#deps.clock, pollMs), () => {
      void this.#check().finally(() => this.#schedule());
    });
  }
}
