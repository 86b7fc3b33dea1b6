import type {
  Probe,
  TaskTraffic,
} from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import type { Second } from "../../../../../../src/platform/sites/manager/traffic/verdict.ts";

/** What the proxies have told of one task. */
export interface Heard {
  readonly seconds?: readonly Second[];
  readonly waits?: ReturnType<TaskTraffic["waitsOf"]>;
  readonly probes?: readonly Probe[];
  readonly failed?: ReturnType<TaskTraffic["visitorsOf"]>["failed"];
}

/** The answers of tasks by their ids, in second 1000. */
export function answersOf(tasks: Record<string, Heard | undefined>, listenedMs = 1e6): TaskTraffic {
  return {
    secondsOf: (id) => tasks[id]?.seconds ?? [],
    waitsOf: (id) => tasks[id]?.waits ?? [],
    probesOf: (id) => tasks[id]?.probes ?? [],
    visitorsOf: (id) => ({ failed: tasks[id]?.failed ?? [], served: new Map() }),
    streakOf: () => undefined,
    nowSecond: () => 1000,
    listenedMs: () => listenedMs,
  };
}

/** One second with answers, by default the present one. */
export function answered(requests: number, errors = 0, at = 1000): { seconds: Second[] } {
  return { seconds: [{ at, requests, errors }] };
}

/** One answer to Skep's GET of `a.test`. */
export function probed(status: number, given: Partial<Probe> = {}): { probes: Probe[] } {
  return { probes: [{ route: "a.test", status, recoveredAt: undefined, ...given }] };
}
