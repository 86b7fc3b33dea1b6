import { Socket } from "node:net";
import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { addressOf } from "../../../../base/ip.ts";
import { socketInNamespace } from "../../../../base/kernel/namespace-socket.ts";
import type { Route } from "../../../../gen/skep/Route.ts";
import type { RouteProbe } from "../../../../gen/skep/RouteProbe.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { isHealthyProbeStatus } from "../../../../model/routes/update-probe.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import type { TaskRunner } from "../../../../worker/executor/task-runner.ts";
import { getRoute } from "./get-route.ts";

/** Probes repeat even after a success, because an outage may begin or the leader may change. */
const intervalMs = { afterGood: 4_000, afterBad: 2_000 };
/** A new task may not be listening yet. Retry quickly at first, so that its deploy does not end on a stale result. */
const atStart = { pauseMs: 250, forMs: 5_000 };
/** If the first probe takes this long, it is reported as pending, so that the rolling update waits for it. */
const slowMs = 1_000;
const timeoutMs = 50_000;
/** Stands in for the HTTP status if there is no response, or none yet. */
const noResponse = 0;

export interface RouteProberDeps {
  readonly tasks: () => readonly Pick<TaskRunner, "task" | "status">[];
  readonly hasHealthCheck: (task: Task) => boolean;
  readonly networkPath: (networkId: string) => string | undefined;
  readonly clock: Clock;
}

/** Sends HTTP probes to this node's tasks, for as long as their service's assignment lists routes to probe. */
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

  /** Passing undefined stops all probes. */
  follow(set: AssignmentSet | undefined): void {
    const hasProbes = [...(set?.service.values() ?? [])].some(({ probed }) => probed);
    this.#set = hasProbes ? set : undefined;
    this.reconcile();
  }

  /** Must be called when a task has started or ended. */
  reconcile(): void {
    const obsolete = new Map(this.#loops);
    for (const { task, status } of this.#set ? this.#deps.tasks() : []) {
      const probed = this.#set?.service.get(task.serviceId)?.probed;
      if (!probed || status.state !== "RUNNING" || task.spec?.oneOff) continue;
      const isLeftToHealthCheck = this.#deps.hasHealthCheck(task) && !probed.includesChecked;
      if (isLeftToHealthCheck) continue;
      for (const route of probed.routes) {
        const key = `${task.id} ${routeName(route)}`;
        const isAlreadyProbed = obsolete.delete(key);
        if (isAlreadyProbed) continue;
        const stop = new AbortController();
        this.#loops.set(key, stop);
        void this.#probe(task, route, stop.signal);
      }
    }
    for (const [key, stop] of obsolete) {
      stop.abort();
      this.#loops.delete(key);
    }
  }

  async #probe(task: Task, serviceRoute: Route, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const route = routeOnTask(task, serviceRoute);
    const dial = route && this.#dialerOf(task, route.port);
    if (route === undefined || dial === undefined) return;
    const isChecked = this.#deps.hasHealthCheck(task);
    const report = (status: number) =>
      this.#report({ taskId: task.id, route: routeName(route), status, isChecked });
    const shouldRun = () => this.#set?.task.get(task.id)?.desiredState === "RUNNING";
    const slow = clock.setTimer(slowMs, () => report(noResponse));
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
      // Failures of a task that is shutting down say nothing about the health of its version.
      if (!signal.aborted && (isHealthyProbeStatus(status) || shouldRun())) report(status);
      const isStarting = status === noResponse && clock.monotonic() < startEndsMs;
      const afterBad = isStarting ? atStart.pauseMs : intervalMs.afterBad;
      await sleep(
        clock,
        isHealthyProbeStatus(status) ? intervalMs.afterGood : afterBad,
        signal,
      ).catch(() => {});
    } while (!signal.aborted && shouldRun());
  }

  // Connect from the proxy's namespace, so that the task trusts the forwarding headers and draining waits for the
  // probe.
  #dialerOf({ networks }: Task, port: number): (() => Socket) | undefined {
    const ingress = networks.find(({ networkId }) => this.#set?.network.get(networkId)?.ingress);
    const path = ingress && this.#deps.networkPath(ingress.networkId);
    const address = ingress?.addresses[0];
    if (path === undefined || address === undefined) return undefined;
    return () =>
      new Socket({ fd: socketInNamespace(path, "tcp", 4) }).connect(port, addressOf(address));
  }
}

/** An old task may serve the route on a different port, or may predate the route. */
function routeOnTask(task: Task, serviceRoute: Route): Route | undefined {
  const taskRoutes = routesOf(task.serviceAnnotations?.labels);
  if (taskRoutes.some(({ port }) => port === serviceRoute.port)) return serviceRoute;
  return taskRoutes.find(
    (route) => route.port !== 0 && routeName(route) === routeName(serviceRoute),
  );
}
