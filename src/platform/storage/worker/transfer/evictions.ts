import type { Clock, Timer } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import type { VolumePart } from "../commands/volume-part.ts";

/** The default drain and grace periods together. */
const killAfterMs = 15_000;

export interface EvictionsDeps {
  readonly runtime: Pick<ContainerRuntime, "kill">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Kills tasks of other stacks that are slow to release a volume, since they keep its owner down during a transfer. */
export class Evictions implements VolumePart {
  readonly #deps: EvictionsDeps;
  readonly #timers = new Map<string, Timer>();

  constructor(deps: EvictionsDeps) {
    this.#deps = deps;
  }

  follow(commands: readonly VolumeOrder[]): void {
    const ids = new Set(commands.flatMap(({ eviction }) => eviction?.taskIds ?? []));
    for (const [id, timer] of this.#timers) {
      if (ids.has(id)) continue;
      timer.cancel();
      this.#timers.delete(id);
    }
    for (const id of ids) {
      if (this.#timers.has(id)) continue;
      const timer = this.#deps.clock.setTimer(killAfterMs, () => void this.#kill(id));
      this.#timers.set(id, timer);
    }
  }

  async stop(): Promise<void> {
    this.follow([]);
  }

  async #kill(taskId: string): Promise<void> {
    const { runtime, log } = this.#deps;
    try {
      await runtime.kill(containerIdOf(taskId), "SIGKILL");
      log.warn({ taskId }, "killed a task of another stack that held up the transfer of a volume");
    } catch (error) {
      log.debug({ taskId, err: errorMessage(error) }, "did not kill a foreign user of a volume");
    }
  }
}
