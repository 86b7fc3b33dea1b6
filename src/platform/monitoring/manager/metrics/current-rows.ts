import type { GetMetricsResponse } from "../../../../gen/skep/GetMetricsResponse.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TaskMetrics } from "../../../../gen/skep/TaskMetrics.ts";
import { slotNameOf } from "../../../../model/managed/hostnames.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { strainsOf } from "../../../../model/pressure.ts";
import type { ClusterMetrics } from "./cluster-metrics.ts";
import type { Scope, Totals } from "./tally.ts";

/** Above this limit, only the tasks with the highest CPU use are returned. */
const tasksMax = 5_000;

/** Collects the current values of the nodes, services, tasks and volumes in `scope`. */
export async function currentRows(
  metrics: Pick<ClusterMetrics, "visit" | "volumes">,
  scope: Scope,
  withTasks: boolean,
  stateOf: (service: Service) => string = () => "",
  ejectedTaskIds: ReadonlySet<string> = new Set(),
): Promise<GetMetricsResponse> {
  const rows: GetMetricsResponse = {
    nodes: [],
    services: [],
    tasks: [],
    volumes: metrics.volumes(scope),
    omittedTasks: 0,
  };
  const keepBusiest = (): void => {
    rows.tasks.sort((a, b) => (b.row?.usage?.cpus ?? -1) - (a.row?.usage?.cpus ?? -1));
    rows.omittedTasks += rows.tasks.splice(tasksMax).length;
  };
  await metrics.visit(scope, {
    task(task, totals) {
      if (withTasks) rows.tasks.push(taskRow(task, totals, ejectedTaskIds.has(task.id)));
      // Trim along the way to bound memory, but rarely, since trimming sorts.
      if (rows.tasks.length >= 2 * tasksMax) keepBusiest();
    },
    service(service, totals) {
      const name = nameOf(service);
      rows.services.push({ id: service.id, name, state: stateOf(service), ...totals });
    },
    node(node, totals) {
      const { id, description, status } = node;
      rows.nodes.push({
        row: { id, name: description?.hostname || id, ...totals },
        state: status?.state ?? "UNKNOWN",
        // "Strains" are host warnings, such as high load or a filling disk.
        strainKinds: strainsOf(node).map(({ kind }) => kind),
        nanoCpus: description?.resources?.nanoCpus ?? 0,
        memoryBytes: description?.resources?.memoryBytes ?? 0,
      });
    },
  });
  if (rows.tasks.length > tasksMax) keepBusiest();
  return rows;
}

function taskRow(task: Task, totals: Totals, isEjected: boolean): TaskMetrics {
  const { id, serviceId, nodeId } = task;
  const limits = task.spec?.resources?.limits;
  return {
    row: { id, name: slotNameOf(task), ...totals, ...(isEjected && { state: "ejected" }) },
    serviceId,
    nodeId,
    limitNanoCpus: limits?.nanoCpus ?? 0,
    limitMemoryBytes: limits?.memoryBytes ?? 0,
  };
}
