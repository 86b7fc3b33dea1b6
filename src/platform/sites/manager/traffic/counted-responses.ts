import type { Task } from "../../../../gen/skep/Task.ts";
import { failedRequestsText, findOutlierClients, withoutOutlierErrors } from "./outlier-clients.ts";
import type { TaskTraffic } from "./task-traffic.ts";
import type { Second } from "./verdict.ts";

/** A client with this error rate on the old version is also ignored for the new one. */
const oldOutlierErrorRate = 0.5;

/**
 * The responses by which a version is evaluated. Excludes the errors of outliers: a few clients that fail while the
 * rest succeed.
 */
export interface CountedResponses {
  /** A task's per-second counts, without the outliers' errors. */
  secondsOf(taskId: string): readonly Second[];
  /** Whether some outlier was not already failing on the old version. */
  readonly hasNewOutliers: boolean;
  /** A suffix for the failure message that names the failing requests. */
  failedRequests(): string;
}

/** Excludes the same clients for old and new tasks. HTTP probe results older than `probeAgeMs` are ignored. */
export function countedResponses(
  traffic: Pick<TaskTraffic, "secondsOf" | "visitorsOf" | "probesOf">,
  newTasks: readonly Task[],
  oldTasks: readonly Task[],
  probeAgeMs: number,
): CountedResponses {
  const clientsOf = (tasks: readonly Task[]) => tasks.map(({ id }) => traffic.visitorsOf(id));
  const probes = newTasks.flatMap(({ id }) => traffic.probesOf(id, probeAgeMs));
  const oldOutliers = findOutlierClients(clientsOf(oldTasks), [], oldOutlierErrorRate);
  const newOutliers = findOutlierClients(clientsOf(newTasks), probes).filter(
    (id) => !oldOutliers.includes(id),
  );
  const outliers = [...oldOutliers, ...newOutliers];
  return {
    secondsOf: (id) =>
      withoutOutlierErrors(traffic.secondsOf(id), traffic.visitorsOf(id), outliers),
    hasNewOutliers: newOutliers.length > 0,
    failedRequests: () => failedRequestsText(clientsOf(newTasks), outliers),
  };
}
