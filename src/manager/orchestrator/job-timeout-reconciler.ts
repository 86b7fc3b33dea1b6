import type { Service } from "../../gen/skep/Service.ts";
import { jobTimeoutMs } from "../../model/job-timeout.ts";
import { type Reconciler, restAfter } from "../../store/reconcile-loop.ts";
import { deadlineOf } from "./modes/job-runs.ts";

/** Marks job runs that exceed their time limit. The service reconciler then stops their tasks. Keys are service ids. */
export const jobTimeoutReconciler: Reconciler = {
  name: "job-timeouts",
  keysOf(event, view) {
    if (event.table === "service") return keyOf(event.object);
    return event.table === "task" ? keyOf(view.get("service", event.object.serviceId)) : [];
  },
  allKeys: (view) => [...view.all("service")].flatMap(keyOf),
  reconcile(view, key, { nowMs }) {
    const [job, tasks] = [view.get("service", key), view.tasksOfService(key)];
    const deadline = job && deadlineOf(job, tasks);
    if (!job?.jobStatus || deadline === undefined) return { changes: [] };
    if (nowMs < deadline.atMs) {
      // `restMs` rate-limits the reconciles of a job with many tasks.
      return { changes: [], wakeAtMs: deadline.atMs, restMs: restAfter(tasks.length) };
    }
    const jobStatus = { ...job.jobStatus, exceededLimitMs: deadline.limitMs };
    return { changes: [(tx) => tx.update("service", { ...job, jobStatus })] };
  },
};

function keyOf(service: Service | undefined): string[] {
  return service && jobTimeoutMs(service.spec) !== undefined ? [service.id] : [];
}
