import type { ServiceJson } from "../../../api/wire/service.ts";
import type { TaskJson } from "../../../api/wire/task.ts";
import { byText, fewNames } from "../../../base/lists.ts";

/** Says which logs can no longer be read once a node is retired. `tasks` are the node's, including those that have ended. */
export function leavingLogsText(
  node: { readonly name: string; readonly isDown: boolean },
  tasks: readonly Pick<TaskJson, "ServiceID">[],
  services: readonly Pick<ServiceJson, "ID" | "Spec">[],
  hasCollector: boolean,
): string {
  const ids = new Set(tasks.map(({ ServiceID }) => ServiceID));
  const names = services.flatMap(({ ID, Spec }) => (ids.has(ID) ? Spec.Name : [])).sort(byText);
  const ofTasks = names.length > 0 ? `its tasks of ${fewNames(names, 20)}, of ` : "";
  const loss = `These logs go with ${node.name}: those of ${ofTasks}the tasks that were removed from it, and of its route proxy.`;
  if (hasCollector) return `${loss} The log collector keeps what it has received.`;
  if (node.isDown || names.length === 0) return loss;
  return `${loss} To keep some, first run "skep service logs SERVICE > FILE".`;
}
