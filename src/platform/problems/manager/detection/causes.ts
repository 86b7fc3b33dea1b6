import { byText } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { isDiskShortage, shortagesOf } from "../../../../model/pressure.ts";
import { waitReasonOf } from "../../../../model/reasons.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { isSwitchedOff } from "../../../../model/stopped-service.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { evaluateService } from "../../../monitoring/manager/service-status/evaluate-service.ts";
import type { Cause } from "../../../monitoring/manager/service-status/fault.ts";
import { runningTasks } from "../../../sites/manager/traffic/route-responses.ts";
import { groupsByRoot } from "./conditions.ts";
import { dependenciesAmong } from "./dependencies.ts";
import { missingManagersOf } from "./node-problems.ts";
import { nodeSubject, problemId, serviceSubject, swarmSubject, tasksTopic } from "./problem.ts";
import { unexpectedAbsences } from "./silences.ts";
import { stoppedDependencyProblem } from "./stopped-services.ts";
import { unreachableTopic } from "./unreachable-volumes.ts";

export interface CauseContext {
  readonly view: StoreView;
  readonly problemsById: ReadonlyMap<string, Problem>;
  readonly nowMs: number;
}

/** Possible causes, the likeliest first. */
type Candidates = (Problem | undefined)[];

/**
 * Problem kinds that can be symptoms of the service's failing tasks. Here, "replicas" is the placement constraint
 * problem.
 */
const symptomKinds = ["failing-route", "slow-route", "ejected-replica", "replicas"];

/** Finds the most likely direct cause of a problem: another listed problem, or a stopped dependency. */
export function findCause(context: CauseContext, problem: Problem): Problem | undefined {
  return candidatesFor(context, problem).find((cause) => cause && cause.id !== problem.id);
}

/**
 * Orders the problems so that each root cause precedes its consequences. `causes` maps a problem's id to its direct
 * cause.
 */
export function groupByCause(
  problems: readonly Problem[],
  causes: ReadonlyMap<string, Problem>,
): Problem[] {
  // A stopped dependency is a cause that is not in `problems`, so it must be added.
  const unlisted = new Map([...causes.values()].map((cause) => [cause.id, cause]));
  for (const { id } of problems) unlisted.delete(id);
  const linked = [...problems, ...unlisted.values()].map((problem) => {
    const causeId = findRootId(problem.id, causes);
    return causeId === problem.id ? problem : { ...problem, causeId };
  });
  return groupsByRoot(linked).flat();
}

// Services may depend on each other. The lowest id of such a cycle is its root.
function findRootId(start: string, causes: ReadonlyMap<string, Problem>): string {
  const path = new Set<string>();
  let id = start;
  while (!path.has(id)) {
    path.add(id);
    id = causes.get(id)?.id ?? id;
  }
  // A problem without a cause points to itself, so the walk always ends in a cycle, usually of length 1.
  const ids = [...path];
  const cycle = ids.slice(ids.indexOf(id));
  return cycle.sort(byText)[0] ?? id;
}

function candidatesFor(context: CauseContext, problem: Problem): Candidates {
  const { view, problemsById } = context;
  const { id, kind, object, objectId } = problem;
  if (kind === "disk-use" || kind === "disk-filling") return diskCauses(context, objectId);
  if (kind === "quorum") return quorumCauses(context);
  const homeNodeId = view.get("volume", objectId)?.home?.nodeId;
  if (id === problemId(problem, unreachableTopic)) return [nodeFault(context, homeNodeId)];
  const isVolumeOrSwarmBackup = id === problemId(problem, "backup") && object !== "service";
  if (isVolumeOrSwarmBackup)
    return [
      problemsById.get(problemId(swarmSubject, "repository")),
      nodeFault(context, homeNodeId),
      problemsById.get(problemId(problem, unreachableTopic)),
    ];
  const service = object === "service" ? view.get("service", objectId) : undefined;
  if (service === undefined || kind === "stopped") return [];
  if (id === problemId(problem, tasksTopic)) return serviceFaultCauses(context, service);
  if (!symptomKinds.includes(kind)) return [];
  return [tasksProblem(context, service), ...failingRequestCauses(context, service)];
}

// An alert about the quorum must not blame a silenced manager for the absence of another.
function quorumCauses(context: CauseContext): Candidates {
  const unexpected = unexpectedAbsences(context.view, context.nowMs);
  const managers = unexpected.length > 0 ? unexpected : missingManagersOf(context.view);
  return managers.map((node) => nodeFault(context, node.id));
}

function diskCauses({ view, problemsById }: CauseContext, nodeId: string): Candidates {
  const node = view.get("node", nodeId);
  if (node === undefined) return [];
  const topics = shortagesOf(node).some(isDiskShortage)
    ? ["node-disk", "node-pressure"]
    : ["disk-filling"];
  return topics.map((topic) => problemsById.get(problemId(nodeSubject(node), topic)));
}

/** The node's critical problem, if it has one that prevents tasks from working. */
function nodeFault({ view, problemsById }: CauseContext, nodeId = ""): Problem | undefined {
  const node = view.get("node", nodeId);
  if (node === undefined) return undefined;
  return ["node-down", "node-ahead", "node-disk", "node-pressure"]
    .map((topic) => problemsById.get(problemId(nodeSubject(node), topic)))
    .find((problem) => problem?.severity === "critical");
}

function serviceFaultCauses(context: CauseContext, service: Service): Candidates {
  const { fault } = evaluateService(context.view, service, context.nowMs);
  if (fault?.kind === "outage") return failingRequestCauses(context, service);
  if (fault?.kind === "job-failed") return taskFailureCauses(context, service, fault.task);
  return fault && "cause" in fault ? slotCauses(context, service, fault.cause) : [];
}

function slotCauses(context: CauseContext, service: Service, cause: Cause): Candidates {
  if (cause.kind === "node-down") return [nodeFault(context, cause.node.id)];
  // The restart policy has given up on the slot. `after` is the failure that led to that.
  if (cause.kind === "given-up")
    return cause.after ? slotCauses(context, service, cause.after) : [];
  if (!("task" in cause)) return [];
  const { task } = cause;
  if (cause.kind === "failure" || waitReasonOf(task) === "health-check")
    return taskFailureCauses(context, service, task);
  const { view, problemsById } = context;
  const volumeCauses = volumesOfTask(view, task).flatMap((volume) => [
    nodeFault(context, volume.home?.nodeId),
    problemsById.get(problemId(volumeSubject(volume), "volume")),
    problemsById.get(problemId(volumeSubject(volume), unreachableTopic)),
  ]);
  // For an unschedulable task, suspect the nodes on which its slot ran before.
  const placed = task.nodeId
    ? [task]
    : view.tasksOfService(service.id).filter(({ slot }) => slot === task.slot);
  return [...volumeCauses, ...placed.map(({ nodeId }) => nodeFault(context, nodeId))];
}

function taskFailureCauses(context: CauseContext, service: Service, task: Task): Candidates {
  // Ignore that the task's node is down now, because the node was still up when it reported the failure.
  const fault = nodeFault(context, task.nodeId);
  const nodeCause = fault?.kind === "node-down" ? undefined : fault;
  if (task.status?.memoryKills)
    return [
      nodeCause,
      context.problemsById.get(problemId(serviceSubject(service), "memory-kills")),
    ];
  // A rejected task never started, so a dependency cannot be the cause.
  return task.status?.state === "REJECTED"
    ? [nodeCause]
    : [nodeCause, ...downDependencies(context, service)];
}

function failingRequestCauses(context: CauseContext, service: Service): Candidates {
  return [
    ...downDependencies(context, service),
    ...runningTasks(context.view, service).map(({ nodeId }) => nodeFault(context, nodeId)),
  ];
}

// Only considers the service's own stack, because its deployers may not be allowed to see other stacks.
function downDependencies(context: CauseContext, service: Service): Candidates {
  const { view } = context;
  const isDown = (other: Service) => {
    if (isSwitchedOff(other)) return !isJob(other);
    return tasksProblem(context, other)?.isOutage;
  };
  const down = [...view.all("service")].filter(
    (other) =>
      stackOfSpec(other.spec) === stackOfSpec(service.spec) &&
      !other.pendingDelete &&
      isDown(other),
  );
  return dependenciesAmong(view, service, down).map(
    (dependency) => tasksProblem(context, dependency) ?? stoppedDependencyProblem(view, dependency),
  );
}

/** The listed problem about the service's tasks, such as a crash loop or missing replicas. */
function tasksProblem({ problemsById }: CauseContext, service: Service): Problem | undefined {
  return problemsById.get(problemId(serviceSubject(service), tasksTopic));
}
