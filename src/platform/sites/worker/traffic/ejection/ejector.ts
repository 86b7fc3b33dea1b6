import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../../base/clock.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { EjectedTask } from "../../../../../gen/skep/EjectedTask.ts";
import type { EjectionPolicy } from "../../../../../gen/skep/EjectionPolicy.ts";
import { joinCommands } from "../../proxy/plans/command-lines.ts";
import { checkCommands } from "../../proxy/plans/health-checks.ts";
import type { RunningProxy } from "../../proxy/proxy-deps.ts";
import type { StatisticsRow } from "../read-counts.ts";
import type { Waiting } from "../read-waits.ts";
import { observe } from "./observations.ts";
import { type BackendState, planEjections } from "./plan-ejections.ts";

/** Limits the list that the managers store. Tasks beyond it are still ejected, but not reported. */
const reportedMax = 100;

export interface EjectorDeps {
  readonly policyOf: (serviceId: string) => EjectionPolicy | null | undefined;
  /** Called when `ejected` has changed. */
  readonly refreshDescription: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Ejects failing tasks from the proxy's rotation, by applying `planEjections` after each read of the counters. */
export class Ejector {
  readonly #deps: EjectorDeps;
  /** By the backend's key, because a reload changes its name. */
  #backends = new Map<string, BackendState>();
  #ejected: EjectedTask[] = [];
  #isIdle = true;

  constructor(deps: EjectorDeps) {
    this.#deps = deps;
  }

  get ejected(): EjectedTask[] {
    return this.#ejected;
  }

  /** Whether all servers are serving normally, so that the counters need not be read until the next request. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  async follow(
    proxy: Pick<RunningProxy, "ask" | "backendOf">,
    rows: readonly StatisticsRow[],
    waiting: { readonly before: Waiting; readonly after: Waiting },
  ): Promise<void> {
    const nowMs = this.#deps.clock.monotonic();
    const backends = new Map<string, BackendState>();
    const commands: string[] = [];
    const serverRows = rows.filter(({ taskId }) => taskId !== undefined);
    for (const [name, servers] of Map.groupBy(serverRows, (row) => row.backend)) {
      const backend = proxy.backendOf(name);
      if (backend === undefined) continue;
      const { key, serviceId, isSticky } = backend;
      const policy = this.#deps.policyOf(serviceId);
      const observations = servers.map((row) => observe(row, waiting, policy));
      const { state, actions } = planEjections(this.#backends.get(key), observations, {
        isSticky,
        nowMs,
      });
      backends.set(key, state);
      for (const [server, action] of actions)
        commands.push(...checkCommands[action](`${name}/${server}`));
    }
    this.#setState(backends);
    for (const line of joinCommands(commands)) await proxy.ask(line);
  }

  /** For a node that no longer runs a proxy. */
  clear(): void {
    this.#setState(new Map());
  }

  #setState(backends: Map<string, BackendState>): void {
    this.#backends = backends;
    this.#isIdle = true;
    const tasks = new Map<string, EjectedTask>();
    for (const { servers } of backends.values()) {
      for (const [server, { phase, reported }] of servers) {
        if (phase.kind !== "serving") this.#isIdle = false;
        if (reported === undefined) continue;
        const [taskId = ""] = server.split(":");
        tasks.set(taskId, { taskId, reason: reported });
      }
    }
    const ejected = [...tasks.values()].slice(0, reportedMax);
    if (isDeepStrictEqual(ejected, this.#ejected)) return;
    this.#ejected = ejected;
    this.#deps.log.info({ ejected }, "the tasks that the proxy has ejected have changed");
    this.#deps.refreshDescription();
  }
}
