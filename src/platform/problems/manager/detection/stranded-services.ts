import { byText } from "../../../../base/lists.ts";
import { shellWord } from "../../../../base/shell-word.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { isUp } from "../../../../scheduler/filters/ready.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  placementGroupOf,
  usersToMoveAll,
} from "../../../storage/manager/volumes/placement-group.ts";
import {
  areStranded,
  byUnmetConstraints,
  capacityBlocker,
  unmetConstraints,
  withPlannedConstraints,
} from "../../../storage/manager/volumes/stranded-users.ts";
import { isPlaced, usersOf } from "../../../storage/manager/volumes/volume-tasks.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/**
 * For a service that waits for a volume, reports constraints that would keep it down even if its data were restored.
 */
export function strandedServiceProblems(view: StoreView, service: Service): Problem[] {
  if (!service.spec?.task?.placement?.constraints.length) return [];
  const waiting = view.tasksOfService(service.id).filter((task) => isLive(task) && !isPlaced(task));
  const volumes = new Set(waiting.flatMap((task) => volumesOfTask(view, task)));
  const constraints = new Set(
    [...volumes].flatMap((volume) => constraintsToRemove(view, service, volume)),
  );
  if (constraints.size === 0) return [];
  const subject = serviceSubject(service);
  const flags = [...constraints].map((text) => `--constraint-rm ${shellWord(text)}`).join(" ");
  const inFile = subject.stack === "" ? "" : ", and make the same change in its compose file";
  const text = `the constraints of service ${subject.name} leave no available node for its volumes: to let it run elsewhere, run "skep service update --detach ${flags} ${subject.name}"${inFile}`;
  return [problemOf(subject, "replicas", text, "constraints")];
}

// Volumes in a placement group must share a node. All their services pick the same target, so the suggested commands
// agree.
function constraintsToRemove(view: StoreView, service: Service, volume: Volume): string[] {
  // A "user" is a service that mounts the volume. A volume's home is the node that has its one valid copy.
  const group = placementGroupOf(view, volume);
  const users = usersToMoveAll(view, group).map((user) => withPlannedConstraints(view, user));
  const user = usersOf(view, volume).find((candidate) => candidate.service.id === service.id);
  if (user === undefined) return [];
  const planned = withPlannedConstraints(view, user);
  // Services of other stacks do not influence a volume's placement, so `users` does not include them.
  const all = users.some((other) => other.service.id === service.id) ? users : [...users, planned];
  if (!areStranded(view, all)) return [];
  const homeRank = ({ id }: Node) => Number(group.some(({ home }) => home?.nodeId === id));
  const nodes = [...view.all("node")].sort(
    (a, b) => homeRank(b) - homeRank(a) || byText(a.id, b.id),
  );
  // The node with enough capacity that violates the fewest constraints.
  const target = byUnmetConstraints(nodes.filter(isUp), all).find(
    (node) => capacityBlocker(view, all, node) === "",
  );
  return target ? unmetConstraints(planned, target) : [];
}
