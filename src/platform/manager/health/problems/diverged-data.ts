import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { holdsDivergedData } from "../../../../manager/orchestrator/task-data.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Pure: a database that a failover has left with its data in two anonymous volumes. */
export function divergedDataProblems(view: StoreView, service: Service): Problem[] {
  const task = view
    .tasksOfService(service.id)
    .find((candidate) => holdsDivergedData(service, candidate));
  const node = task && view.get("node", task.nodeId);
  if (task === undefined || node === undefined) return [];
  const subject = serviceSubject(service);
  const text = `service ${subject.name} runs on a new anonymous volume since a failover, and its earlier data is on node ${hostnameOf(node)}: "skep inspect ${containerIdOf(task.id).slice(0, 12)}" there shows the folder. Copy both before you give the service a named volume`;
  return [problemOf(subject, "volume", text, "diverged-data")];
}
