import { Socket } from "node:net";
import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import { addressOf } from "../../../base/ip.ts";
import { socketInNamespace } from "../../../base/kernel/namespace-socket.ts";
import type { Route } from "../../../gen/skep/Route.ts";
import type { RouteProbe } from "../../../gen/skep/RouteProbe.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";
import { isWell } from "../../../model/routes/update-probe.ts";
import type { AssignmentSet } from "../../../worker/agent/assignment-set.ts";
import type { TaskRunner } from "../../../worker/executor/task-runner.ts";
import { getRoute } from "./get-route.ts";

/** A good answer is asked for again too, because an outage may begin, or the leader may change. */
const pauseMs = { afterGood: 4_000, afterBad: 2_000 };
/** A new task may not listen yet. It is asked again soon, or its release would end with an outdated answer. */
const atStart = { pauseMs: 250, forMs: 5_000 };
/** After this time the leader hears that the first GET is under way, so that the update waits for it. */
const slowMs = 1_000;
const timeoutMs = 50_000;

export interface RouteProberDeps {
  readonly tasks: () => readonly Pick<TaskRunner, "task" | "status">[];
  readonly hasHealthCheck: (task: Task) => boolean;
  readonly networkPath: (networkId: string) => string | undefined;
  readonly clock: Clock;
}

/** Sends Skep's own GETs to this node's tasks, for as long as their service's assignment names routes for that. */
export class RouteProber {
  readonly #deps: RouteProberDeps;
  readonly #report: (probe: RouteProbe) => void;
  /** By task and route. */
  readonly #loops = new Map<string, AbortController>();
  #set: AssignmentSet | undefined;

  constructor(deps: RouteProberDeps, report: (probe: RouteProbe) => void) {
    this.#deps = deps;
    this.#report = report;
  }

  /** Without a set, all probes end. */
  follow(set: AssignmentSet | undefined): void {
    const isWanted = [...(set?.service.values() ?? [])].some(({ probed }) => probed);
    this.#set = isWanted ? set : undefined;
    this.look();
  }

  /** Must be called when a task has started or ended. */
  look(): void {
    const ended = new Map(this.#loops);
    for (const { task, status } of this.#set ? this.#deps.tasks() : []) {
      const probed = this.#set?.service.get(task.serviceId)?.probed;
      if (
        !probed ||
        status.state !== "RUNNING" ||
        task.spec?.oneOff ||
        (this.#deps.hasHealthCheck(task) && !probed.includesChecked)
      )
        continue;
      for (const route of probed.routes) {
        const key = `${task.id} ${routeName(route)}`;
        if (ended.delete(key)) continue;
        const stop = new AbortController();
        this.#loops.set(key, stop);
        void this.#probe(task, route, stop.signal);
      }
    }
    for (const [key, stop] of ended) {
      stop.abort();
      this.#loops.delete(key);
    }
  }

  async #probe(task: Task, wanted: Route, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const route = routeOnTask(task, wanted);
    const dial = route && this.#dialerOf(task, route.port);
    if (route === undefined || dial === undefined) return;
    const isChecked = this.#deps.hasHealthCheck(task);
    const report = (status: number) =>
      this.#report({ taskId: task.id, route: routeName(route), status, isChecked });
    const shouldRun = () => this.#set?.task.get(task.id)?.desiredState === "RUNNING";
    const slow = clock.setTimer(slowMs, () => report(0));
    const startEndsMs = clock.monotonic() + atStart.forMs;
    do {
      const ending = new AbortController();
      const end = (): void => ending.abort();
      const deadline = clock.setTimer(timeoutMs, end);
      signal.addEventListener("abort", end);
      const status = await getRoute(route, dial, ending.signal);
      signal.removeEventListener("abort", end);
      deadline.cancel();
      slow.cancel();
      // The failure of a task that stops says nothing about its version.
      if (!signal.aborted && (isWell(status) || shouldRun())) report(status);
      const isStarting = status === 0 && clock.monotonic() < startEndsMs;
      const afterBad = isStarting ? atStart.pauseMs : pauseMs.afterBad;
      await sleep(clock, isWell(status) ? pauseMs.afterGood : afterBad, signal).catch(() => {});
    } while (!signal.aborted && shouldRun());
  }

  // The connection comes from where those of the proxy do. So the task trusts its headers, and a stop waits for it.
  #dialerOf({ networks }: Task, port: number): (() => Socket) | undefined {
    const ingress = networks.find(({ networkId }) => this.#set?.network.get(networkId)?.ingress);
    const path = ingress && this.#deps.networkPath(ingress.networkId);
    const address = ingress?.addresses[0];
    if (path === undefined || address === undefined) return undefined;
    return () =>
      new Socket({ fd: socketInNamespace(path, "tcp", 4) }).connect(port, addressOf(address));
  }
}

/** An old task may serve the route at another port, or have begun before the service had this route. */
function routeOnTask(task: Task, wanted: Route): Route | undefined {
  const own = routesOf(task.serviceAnnotations?.labels);
  if (own.some(({ port }) => port === wanted.port)) return wanted;
  return own.find((route) => route.port !== 0 && routeName(route) === routeName(wanted));
}
