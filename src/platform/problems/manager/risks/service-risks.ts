import { serviceLabels } from "../../../../api/syntax/service-labels.ts";
import { must } from "../../../../base/assert.ts";
import { formatDuration } from "../../../../base/duration.ts";
import { fewNames } from "../../../../base/lists.ts";
import type { ImageRisk } from "../../../../gen/skep/ImageRisk.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeForecast } from "../../../../gen/skep/NodeForecast.ts";
import type { PauseRisk } from "../../../../gen/skep/PauseRisk.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { UnplacedRisk } from "../../../../gen/skep/UnplacedRisk.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { isOnDownNode } from "../../../../manager/orchestrator/task-queries.ts";
import { policyTextOf } from "../../../../model/autoscale.ts";
import { localDataOf } from "../../../../model/host-paths/host-mounts.ts";
import { pathConstraintOf } from "../../../../model/host-paths/path-constraint.ts";
import { desiredReplicas, isJob } from "../../../../model/service-mode.ts";
import { sharedFilesOf } from "../../../../model/shared-database.ts";
import { isSingleReplica } from "../../../../model/volumes/sharing.ts";
import { dataVolumesOf, volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { isPlaceholder } from "../../../../scheduler/node-info.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { runningTasks } from "../../../sites/manager/traffic/route-responses.ts";
import { explainSharedWait } from "./failover-risks.ts";
import type { Fate, Outcome } from "./lose-node.ts";
import { placementRemedy } from "./placement-remedy.ts";
import { composeFileReminder, nodeCliRef, serviceDisplayName } from "./remedy-text.ts";
import type { RestoreForecasts } from "./restore-risks.ts";
import { volumeRemedy } from "./volume-risks.ts";

/** The simulated failure of one node. `view` is the state before the failure. */
export interface Loss {
  readonly view: StoreView;
  readonly node: Node;
  readonly outcome: Outcome;
  readonly images: readonly ImageRisk[];
  readonly soleHostOf: ReadonlyMap<string, string>;
  readonly restores?: RestoreForecasts;
}

type LostTask = readonly [Task, Fate];
type Group = [LostTask, ...LostTask[]];

const causes = {
  "no-node": "UNPLACED_NO_NODE",
  volume: "UNPLACED_VOLUME",
  "host-path": "UNPLACED_HOST_PATH",
  handover: "UNPLACED_HANDOVER",
} as const;

/**
 * Maps service id to node id, for services whose running tasks are all on one node. Skips jobs, which serve no traffic.
 */
export function* soleHosts(view: StoreView): Generator<void, Map<string, string>> {
  const hosts = new Map<string, string>();
  const nodes = nodesOf(view);
  for (const service of view.all("service")) {
    const running = runningTasks(view, service).filter((task) => !isOnDownNode(task, nodes));
    const [only, another] = new Set(running.map(({ nodeId }) => nodeId));
    if (only !== undefined && another === undefined && !isJob(service)) hosts.set(service.id, only);
    yield;
  }
  return hosts;
}

/** Finds the services that would be interrupted, and the tasks that could not be rescheduled. */
export function* serviceRisks(
  loss: Loss,
): Generator<void, Pick<NodeForecast, "pauses" | "unplaced">> {
  const pauses: PauseRisk[] = [];
  const unplaced: UnplacedRisk[] = [];
  for (const [id, tasks] of Map.groupBy(loss.outcome.fates, ([{ serviceId }]) => serviceId)) {
    const service = must(loss.view.get("service", id), "the task's service");
    const stuck = [...Map.groupBy(tasks, causeOf)].flatMap(([cause, group]) =>
      cause ? unplacedRisk(loss, service, cause, group) : [],
    );
    unplaced.push(...stuck);
    if (loss.soleHostOf.get(id) === loss.node.id)
      pauses.push(pauseRisk(loss, service, tasks, stuck[0]));
    yield;
  }
  const byName = (a: { service: string }, b: { service: string }) =>
    a.service < b.service ? -1 : 1;
  return { pauses: pauses.sort(byName), unplaced: unplaced.sort(byName) };
}

function causeOf([, fate]: LostTask): UnplacedRisk["cause"] | undefined {
  if (fate.kind === "unplaced") return causes[fate.why.heldBy ?? "no-node"];
  return fate.kind === "not-restarted" ? "UNPLACED_RESTART_POLICY" : undefined;
}

function unplacedRisk(
  loss: Loss,
  service: Service,
  cause: UnplacedRisk["cause"],
  group: Group,
): UnplacedRisk {
  const [reason, remedy] = explain(loss, service, group[0]);
  const tasks = group.length;
  const text = `service ${serviceDisplayName(service)} lacks ${tasks} ${tasks === 1 ? "task" : "tasks"}: ${reason}`;
  return {
    risk: { text, remedy },
    serviceId: service.id,
    service: serviceDisplayName(service),
    tasks,
    cause,
  };
}

function explain(
  { view, node, outcome, restores }: Loss,
  service: Service,
  [task, fate]: LostTask,
): [reason: string, remedy: string] {
  const name = serviceDisplayName(service);
  if (fate.kind !== "unplaced") {
    const remedy = isJob(service)
      ? `after the loss, start the job again with "skep service update --force ${name}"`
      : `run "skep service update --restart-condition any --restart-max-attempts 0 ${name}"${composeFileReminder(service)}`;
    return ["its restart policy allows no new one", remedy];
  }
  // `heldBy` is the kind of data that ties the task to a node. Without it, no remaining node fits the task.
  const { heldBy, explanation } = fate.why;
  if (heldBy === undefined)
    return [explanation, placementRemedy(view, service, fate.successor, outcome.others)];
  const isWaiting = heldBy === "volume" && !outcome.failoverMs.has(task.id);
  const sharedWait = isWaiting && explainSharedWait(view, service, task, node);
  if (sharedWait) return sharedWait;
  if (heldBy === "host-path") {
    const paths = pathConstraintOf(view, task).limitingPaths;
    return [
      paths.length > 0 ? `it is held by ${fewNames(paths)} of this host` : explanation,
      `put that on a share that other hosts mount too, or into a volume, and run "skep deploy"`,
    ];
  }
  const volume = volumesOfTask(view, task).find(({ home }) => home?.nodeId === node.id);
  if (heldBy === "volume" && volume)
    return [
      `it waits for volume ${volume.id}`,
      volumeRemedy(view, volume, restores?.get(volume.id)),
    ];
  return [explanation, `wait until its data has arrived, which "skep service ps ${name}" shows`];
}

function pauseRisk(
  loss: Loss,
  service: Service,
  tasks: Group,
  stuck: UnplacedRisk | undefined,
): PauseRisk {
  const name = serviceDisplayName(service);
  const unrecoverableImage = loss.images.find(
    ({ hasSource, services }) => !hasSource && services.includes(name),
  );
  const resumes =
    unrecoverableImage === undefined && tasks.some(([, { kind }]) => kind === "replaced");
  const [[task]] = tasks;
  const which =
    tasks.length === 1 ? "its only running task is" : `all its ${tasks.length} tasks are`;
  const isRestored = stuck?.cause === "UNPLACED_VOLUME" && hasReservation(loss.outcome, service);
  const afterMs = isRestored ? restoreDelayMs(loss, task) : undefined;
  const stopped =
    afterMs === undefined
      ? "stays down"
      : `comes back by itself after ${formatDuration(afterMs * 1e6)} and a restore`;
  const failoverMs = loss.outcome.failoverMs.get(task.id);
  const lease = failoverMs ? `for ${formatDuration(failoverMs * 1e6)}, and then ` : "";
  const text = `service ${name} ${resumes ? `pauses ${lease}until it has started elsewhere` : stopped}: ${which} here`;
  const blockerRemedy = (stuck ?? unrecoverableImage)?.risk?.remedy;
  const remedy = resumes
    ? spreadRemedy(loss, service, tasks)
    : (blockerRemedy ?? placementRemedy(loss.view, service, task, loss.outcome.others));
  return { risk: { text, remedy }, serviceId: service.id, service: name, resumes };
}

function hasReservation({ others }: Outcome, { id }: Service): boolean {
  return others.some(({ holders }) =>
    holders.some((it) => it.serviceId === id && isPlaceholder(it)),
  );
}

// Undefined unless Skep would restore all volumes that the task has on the lost node.
function restoreDelayMs({ view, node, outcome, restores }: Loss, task: Task): number | undefined {
  const failoverMs = sharedFilesOf(view, task) ? outcome.failoverMs.get(task.id) : 0;
  if (failoverMs === undefined) return undefined;
  const lost = volumesOfTask(view, task).filter(({ home }) => home?.nodeId === node.id);
  const delays = lost.flatMap(({ id }) => {
    const restore = restores?.get(id);
    return restore && "afterMs" in restore ? restore.afterMs : [];
  });
  return delays.length > 0 && delays.length === lost.length
    ? Math.max(failoverMs, ...delays)
    : undefined;
}

function spreadRemedy({ view, node }: Loss, service: Service, tasks: Group): string {
  const name = serviceDisplayName(service);
  const [[task]] = tasks;
  if (sharedFilesOf(view, task))
    return `"skep node drain --wait ${nodeCliRef(view, node)}" moves it ahead of a planned stop`;
  const paths = localDataOf(task, node);
  if (dataVolumesOf(view, service, task).length + paths.length > 0) {
    const pin =
      paths.length > 0 && isSingleReplica(service)
        ? `. To let it wait for ${fewNames(paths)} instead, run "skep service update --label-add ${serviceLabels.hostPaths}=pinned ${name}"${composeFileReminder(service)}`
        : "";
    return `it starts there without the data on this host, so keep that on a share; then "skep node drain --wait ${nodeCliRef(view, node)}" moves it ahead of a planned stop${pin}`;
  }
  // `service rebalance` does not move tasks with bind mounts.
  const hasBindMounts = pathConstraintOf(view, task).nodes !== undefined;
  const spread = hasBindMounts ? "update --force" : "rebalance";
  if (tasks.length > 1) return `run "skep service ${spread} ${name}"`;
  if (desiredReplicas(service) > 1)
    return `fix its other tasks, whose errors "skep service ps ${name}" shows`;
  const isAutoscaled = Boolean(policyTextOf(service.spec));
  const command = isAutoscaled
    ? `give its policy min=2 with "skep service update --autoscale POLICY ${name}"`
    : `run "skep service scale ${name}=2"`;
  return `if two may run at once, ${command}${composeFileReminder(service)}`;
}
