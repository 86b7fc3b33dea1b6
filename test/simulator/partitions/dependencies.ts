import { must } from "../../../src/base/assert.ts";
import type { Run } from "./ground.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";
import { dependencyOf, hasHealthCheck } from "./workloads.ts";

/** How long a program retries a service that it has reached before, and one that it has not. */
const timeoutMs = { reconnect: 10_000, connect: 1_000 };
/** A database without a health check counts as running while it still replays its log. */
const databaseRecoveryMs = 20_000;

/** Makes programs exit when the service that they call by name does not answer. */
export class Dependencies {
  readonly #witness: Witness;
  readonly #sinceMs: number;
  readonly #answeredAtMs = new Map<Run, number>();

  constructor(witness: Witness) {
    this.#witness = witness;
    this.#sinceMs = witness.world.timeline.nowMs;
  }

  step(): void {
    const { ground, hosts, world, changed } = this.#witness;
    const { nowMs } = world.timeline;
    for (const run of ground.runs.filter(({ end, hungAtMs }) => !end && !hungAtMs)) {
      const name = dependencyOf(run.task.spec);
      const host = hosts.find((candidate) => candidate.name === run.host);
      if (name === undefined || host === undefined) continue;
      if (this.#mayFailByItself(name) || this.#answers(name, host))
        this.#answeredAtMs.set(run, nowMs);
      const lastMs = this.#answeredAtMs.get(run);
      if (nowMs < (lastMs ? lastMs + timeoutMs.reconnect : run.startMs + timeoutMs.connect))
        continue;
      run.lackedDependency = true;
      changed.add(run.task.serviceId);
      world.count("crash for lack of a dependency");
      host.tasks.end(run, "crashed");
    }
  }

  // Only faults of hosts and links are simulated here. Others may rightly exhaust the callers' restart attempts.
  #mayFailByItself(name: string): boolean {
    const { id, spec } = must(this.#witness.view.byName("service", name), name);
    return this.#witness.targeted.has(id) || spec?.task?.restart?.condition === "RESTART_NONE";
  }

  #answers(name: string, client: SimHost): boolean {
    const { ground, world } = this.#witness;
    const isRecovering = ({ task, startMs }: Run) =>
      name === "db" &&
      !hasHealthCheck(task.spec) &&
      startMs > Math.max(this.#sinceMs, world.timeline.nowMs - databaseRecoveryMs);
    return client.backends.some(({ serviceName, taskId }) => {
      const run = serviceName === name && ground.runs.findLast(({ task }) => task.id === taskId);
      if (!run || !ground.passes("data", client.name, run.host)) return false;
      return run.end ? run.end === "stopped" && ground.sandboxes.has(taskId) : !isRecovering(run);
    });
  }
}
