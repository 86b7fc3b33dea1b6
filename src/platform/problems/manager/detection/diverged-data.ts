import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { holdsDivergedData } from "../../../../manager/orchestrator/task-data.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { copiesOf, hostnameOf } from "../../../../model/volumes/copies.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Reports a service that has written to two copies of an anonymous volume or project file, and now uses only one. */
export function divergedDataProblems(view: StoreView, service: Service): Problem[] {
  const [advice] = [...divergedCopies(view, service), ...divergedTasks(view, service)];
  if (advice === undefined) return [];
  const subject = serviceSubject(service);
  const text = `the data of service ${subject.name} has diverged: ${advice}`;
  return [problemOf(subject, "volume", text, "diverged-data")];
}

/**
 * For `skep deploy` services, the diverged data is in a copy that was never the volume's home copy (its one valid
 * copy).
 */
function divergedCopies(view: StoreView, service: Service): string[] {
  const serviceName = nameOf(service);
  const managedVolumes = service.kept?.volumes ?? [];
  return managedVolumes.flatMap(({ name }) => {
    const volume = view.get("volume", name);
    // If services share a file, only the first reports it. A volume that is split between replicas has several copies
    // by design.
    if (!volume?.home?.copyId || currentUsersOf(volume)[0] !== serviceName) return [];
    if (volume.users.some(({ isSplit }) => isSplit)) return [];
    const knownIds = view
      .volumesNamed(name)
      .flatMap(({ home, transfer, replaced, discardedCopyIds }) => [
        home?.copyId,
        transfer?.copyId,
        ...replaced.map(({ copyId }) => copyId),
        ...discardedCopyIds,
      ]);
    return copiesOf(view.all("node"), name)
      .filter(({ copy }) => copy.hasWrites && !knownIds.includes(copy.id))
      .map(({ node, copy }) => {
        const host = hostnameOf(node);
        const copyId = copy.id.slice(0, 12);
        return `a task wrote to another copy on node ${host}. Switch to it with "skep volume use --copy ${copyId} ${name} ${host}", which sets the present one aside, or delete it with "skep volume rm --cluster --copy ${copyId} ${name}"`;
      });
  });
}

/** For other services, the diverged data is in the container of a stopped task. */
function divergedTasks(view: StoreView, service: Service): string[] {
  return view
    .tasksOfService(service.id)
    .filter((task) => holdsDivergedData(service, task))
    .flatMap((task) => {
      const node = view.get("node", task.nodeId);
      if (node === undefined) return [];
      // A task that is being removed is the failover's replacement. Otherwise it is the original task.
      const when = task.desiredState === "REMOVE" ? "during" : "before";
      return `what it wrote ${when} a failover is in another anonymous volume on node ${hostnameOf(node)}, where "skep inspect ${containerIdOf(task.id).slice(0, 12)}" shows the folder. The next update discards both, so copy them before you give the service a named volume`;
    });
}
