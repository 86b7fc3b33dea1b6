import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { mayRunOnce } from "../../model/runs/last-run.ts";
import { isJob } from "../../model/service-mode.ts";
import { sameContainer } from "../../model/specs/same-specs.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { fileTables, withFileIds } from "../common/file-references.ts";
import { splitByIteration } from "../orchestrator/modes/replicated-job.ts";
import { byAge, specVersionOf } from "../orchestrator/task-queries.ts";

/** When versions up to 0.8.0 restored a spec without a run, only the tasks kept the spec that had run. */
export function lastRunMigrations(view: StoreView): ((tx: Transaction) => void)[] {
  const affected = [...view.all("service")].filter((service) => otherSpecOfRun(view, service));
  return affected.map(({ id }) => (tx) => {
    const service = tx.get("service", id);
    const spec = service && otherSpecOfRun(tx, service);
    if (!service || !spec) return;
    tx.update("service", { ...service, lastRun: { spec, isOtherVersion: true, cancellation: "" } });
  });
}

function otherSpecOfRun(view: StoreView, service: Service): ServiceSpec | undefined {
  const { spec, lastRun } = service;
  if (!spec || lastRun || scheduleOf(service) || !(isJob(service) || mayRunOnce(spec)))
    return undefined;
  const last = splitByIteration(service, view.tasksOfService(service.id))
    .current.sort(byAge)
    .at(-1);
  if (last === undefined) return undefined;
  const ran = { ...spec, task: last.spec };
  if (specVersionOf(last) === specVersionOf(service))
    return sameContainer(ran.task, spec.task) ? undefined : ran;
  // A new version of a secret or config gave a job a new spec version, but no run.
  const withoutIds = (one: ServiceSpec) =>
    fileTables.reduce((rest, table) => withFileIds(rest, table, () => ""), one).task;
  return isJob(service) && !sameContainer(withoutIds(ran), withoutIds(spec)) ? ran : undefined;
}
