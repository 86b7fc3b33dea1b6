import { isDeepStrictEqual } from "node:util";
import { routesLabel } from "../../../base/routes/route-text.ts";
import type { EndpointSpec } from "../../../gen/skep/EndpointSpec.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { TaskSpec } from "../../../gen/skep/TaskSpec.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { routedPorts } from "../../../model/routes/service-routes.ts";
import { taskStateOrder } from "../../../model/task-state.ts";
import { type NodeLookup, observedState, specVersionOf } from "../task-facts.ts";

/**
 * Whether a task must be replaced because it differs from its service's current spec. A change of the placement does
 * not count while the task's node still matches it. A change of the registry credentials does not count once the node
 * has the image.
 */
export function isTaskDirty(service: Service, task: Task, nodes: NodeLookup): boolean {
  return dirtyTest(service, nodes)(task);
}

/**
 * Like `isTaskDirty`, for many tasks of one service. All tasks of a spec version have the same spec, which is compared
 * only once.
 */
export function dirtyTest(service: Service, nodes: NodeLookup): (task: Task) => boolean {
  const wanted = service.spec?.task ?? null;
  const sameSpecs = new Map<number, boolean>();
  return (task) => {
    const version = specVersionOf(task);
    if (version === specVersionOf(service)) return false;
    if (!sameEndpoint(service.spec?.endpoint ?? null, task)) return true;
    if (lacksRoutedPort(service, task)) return true;
    let isSame = sameSpecs.get(version);
    if (isSame === undefined) {
      isSame = isDeepStrictEqual(wanted, task.spec);
      sameSpecs.set(version, isSame);
    }
    return !isSame && differsRelevantly(wanted, task, nodes);
  };
}

function differsRelevantly(wanted: TaskSpec | null, task: Task, nodes: NodeLookup): boolean {
  if (wanted === null || task.spec === null) return true;
  let like = task.spec;
  if (placementStillFits(wanted, task, nodes)) like = { ...like, placement: wanted.placement };
  if (hasImage(task)) like = withCredentialsOf(like, wanted);
  return !isDeepStrictEqual(wanted, like);
}

/** Whether two tasks were created from equal specs, even if the service's version differs. */
export function sameTaskSpec(a: Task, b: Task): boolean {
  return specVersionOf(a) === specVersionOf(b) || isDeepStrictEqual(a.spec, b.spec);
}

// A task opens to the proxy only the ports that had routes when it was created.
function lacksRoutedPort({ spec }: Service, { serviceAnnotations }: Task): boolean {
  const [wanted, own] = [spec?.annotations?.labels, serviceAnnotations?.labels];
  if (wanted?.[routesLabel] === own?.[routesLabel]) return false;
  const open = routedPorts(own);
  return routedPorts(wanted).some((port) => !open.includes(port));
}

function sameEndpoint(wanted: EndpointSpec | null, task: Task): boolean {
  // Before the allocation a task has no endpoint, and it will get the current one.
  if (task.endpoint === null) return true;
  return isDeepStrictEqual(withDefaults(wanted), withDefaults(task.endpoint.spec));
}

function withDefaults(spec: EndpointSpec | null): EndpointSpec {
  return spec ?? { mode: "VIP", ports: [] };
}

function placementStillFits(wanted: TaskSpec, task: Task, nodes: NodeLookup): boolean {
  const node = nodes.get(task.nodeId);
  if (node === undefined) return false;
  return matchesConstraints((wanted.placement?.constraints ?? []).map(parseConstraint), node);
}

function hasImage(task: Task): boolean {
  const order = taskStateOrder(observedState(task));
  return order >= taskStateOrder("READY") && order <= taskStateOrder("RUNNING");
}

function withCredentialsOf(spec: TaskSpec, wanted: TaskSpec): TaskSpec {
  if (spec.container === null || wanted.container === null) return spec;
  return {
    ...spec,
    container: { ...spec.container, registryAuth: wanted.container.registryAuth },
  };
}
