import { type PrivilegeKey, privilegeLabels } from "../api/syntax/privileges/privilege-labels.ts";
import { failedPrecondition } from "../base/errors.ts";
import { fewNames } from "../base/lists.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import type { VolumeInfo } from "../gen/skep/VolumeInfo.ts";
import { privilegeFault } from "./containers/privileges/check-privileges.ts";
import { type Requirement, unmetRequirements } from "./containers/privileges/requirements.ts";
import {
  confinementOf,
  securityNamesOf,
  withOnlySecurityOption,
} from "./containers/privileges/security-names.ts";
import {
  adminPrivilegeKeys,
  privilegesOf,
  usedPrivilegeKeys,
} from "./containers/privileges/task-privileges.ts";
import { specName } from "./object-name.ts";
import { constraintsAllow } from "./volumes/allowed-nodes.ts";
import { hostnameOf, isDown } from "./volumes/copies.ts";
import { volumeNameMatchersOf } from "./volumes/task-volumes.ts";

const needsAdmin = "it needs the right admin";

/** A service as specified in a stack file, and the cluster that it is deployed to. */
export interface Deployment {
  readonly spec: ServiceSpec;
  /** The currently deployed spec. Absent for a new service. */
  readonly present: ServiceSpec | null | undefined;
  readonly nodes: readonly Node[];
  readonly volumes: readonly Pick<VolumeInfo, "name" | "policy" | "nodeId">[];
  readonly isAdmin: boolean;
}

/** A privilege key of Compose to omit. For `security_opt`, `option` names the single option to omit. */
export interface Withheld {
  readonly key: PrivilegeKey;
  readonly option?: string;
  readonly reason: string;
}

/**
 * The privilege keys (such as `privileged` or `pid`) that `stack deploy` omits with a warning, because the service
 * could not run with them. Existing stack files may contain these keys from when they were ignored. A key that the
 * deployed service already has is never removed. Throws FAILED_PRECONDITION for an option that would confine the service.
 */
export function withheldKeys(deployment: Deployment): Withheld[] {
  const deployed = usedPrivilegeKeys(deployment.present?.task?.container);
  let { spec } = deployment;
  return usedPrivilegeKeys(spec.task?.container).flatMap((key) => {
    if (key === "security_opt") return withheldOptions({ ...deployment, spec });
    if (deployed.includes(key)) return [];
    const reason = reasonToWithhold(key, { ...deployment, spec });
    if (reason === undefined) return [];
    // Evaluate the remaining keys without `key`: `pid` has stricter node requirements without `privileged`.
    spec = withoutLabel(spec, privilegeLabels[key]);
    return [{ key, reason }];
  });
}

/** Warns if tasks of the service cannot be scheduled because of their privileges. */
export function privilegeWarnings(spec: ServiceSpec | null, nodes: Iterable<Node>): string[] {
  if (spec === null || usedPrivilegeKeys(spec.task?.container).length === 0) return [];
  const reason = blockerOf(spec, [...nodes], isGlobal(spec), () => true);
  return reason === undefined
    ? []
    : [`tasks of service ${spec.annotations?.name} wait for a node: ${reason}`];
}

// Evaluates each security option separately, so that an unusable option does not also disable the others.
function withheldOptions(deployment: Deployment): Withheld[] {
  const { task } = deployment.spec;
  const container = task?.container;
  if (!task || !container) return [];
  const deployed = securityNamesOf(deployment.present?.task?.container);
  return securityNamesOf(container).flatMap((option): Withheld[] => {
    if (deployed.includes(option)) return [];
    const alone = { ...task, container: withOnlySecurityOption(container, option) };
    const spec = { ...deployment.spec, task: alone };
    const reason = reasonToWithhold("security_opt", { ...deployment, spec });
    if (reason === undefined) return [];
    if (confinementOf(alone.container).length === 0)
      return [{ key: "security_opt", option, reason }];
    // The deploy itself is refused then, and names the right with the command that grants it.
    if (reason === needsAdmin) return [];
    throw failedPrecondition(
      `service ${specName(spec)} cannot get its security option ${option}: ${reason}; correct that, or remove the option`,
    );
  });
}

function reasonToWithhold(key: PrivilegeKey, deployment: Deployment): string | undefined {
  const { spec, present, nodes, isAdmin } = deployment;
  const container = spec.task?.container;
  const fault = privilegeFault(container, key);
  if (fault !== undefined) return fault;
  // An existing global service must keep running on all of its nodes.
  const needsEveryNode = isGlobal(spec) && Boolean(present);
  const blocker = blockerOf(
    spec,
    nodes,
    needsEveryNode,
    (requirement) => requirement.key === key && !requirement.isHardware,
  );
  if (blocker !== undefined) return blocker;
  const volumeNodes = nodesWithVolumes(deployment);
  const volumeNodeBlocker = blockerOf(
    spec,
    volumeNodes,
    true,
    (requirement) => requirement.key === key,
  );
  if (volumeNodeBlocker !== undefined)
    return `${volumeNodeBlocker}, where the service has a volume`;
  const isForbidden = !isAdmin && adminPrivilegeKeys(container).includes(key);
  const isExistingService = Boolean(present);
  return isForbidden && isExistingService ? needsAdmin : undefined;
}

// The nodes that hold the service's volumes. Its tasks stay there even if another node meets more requirements.
function nodesWithVolumes({ spec, nodes, volumes }: Deployment): Node[] {
  if (isGlobal(spec)) return [];
  // The service id is not known here, so use one that no volume name can contain.
  const matcherFor = volumeNameMatchersOf({ id: "\0", spec });
  const matchers = (spec.task?.container?.mounts ?? [])
    .filter(({ type, source }) => type === "VOLUME" && source !== "")
    .map(({ source }) => matcherFor(source));
  const ids = volumes
    .filter(({ policy }) => policy !== "external" && policy !== "cache")
    .flatMap(({ name, nodeId }) => (matchers.some((matches) => matches(name)) ? nodeId : []));
  return nodes.filter((node) => ids.includes(node.id) && constraintsAllow(spec.task, node));
}

function withoutLabel(spec: ServiceSpec, label: string): ServiceSpec {
  if (!spec.task?.container) return spec;
  const { [label]: _removed, ...labels } = spec.task.container.labels;
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, labels } } };
}

// Explains why no node that matches the constraints can run a task. With `needsEveryNode`, explains why some cannot.
function blockerOf(
  spec: ServiceSpec,
  nodes: readonly Node[],
  needsEveryNode: boolean,
  isRelevant: (requirement: Requirement) => boolean,
): string | undefined {
  const matching = nodes.filter((node) => constraintsAllow(spec.task, node));
  const candidates = matching.length > 0 ? matching : nodes;
  // If no node accepts tasks, the service waits regardless of its keys, so availability is ignored.
  const needsSchedulableNode = !needsEveryNode && candidates.some(isSchedulable);
  const requested = privilegesOf(spec.task?.container);
  const reasonOn = (node: Node, description: NonNullable<Node["description"]>) => {
    const unmet = unmetRequirements(requested, description).find(isRelevant);
    if (unmet) return unmet.describeUnmet(requested);
    return needsSchedulableNode && !isSchedulable(node) ? "no task can start" : undefined;
  };
  const nodesByReason = new Map<string, Node[]>();
  for (const node of candidates) {
    const isSkipped = needsEveryNode && isGlobal(spec) && node.spec?.availability === "DRAIN";
    if (node.description === null || isSkipped) continue;
    const reason = reasonOn(node, node.description);
    if (reason !== undefined)
      nodesByReason.set(reason, [...(nodesByReason.get(reason) ?? []), node]);
    else if (!needsEveryNode) return undefined;
  }
  const reasons = [...nodesByReason].map(
    ([reason, affected]) => `${reason} on ${namesOf(affected)}`,
  );
  return reasons.length === 0 ? undefined : reasons.join("; ");
}

function isSchedulable(node: Node): boolean {
  const isActive = (node.spec?.availability ?? "ACTIVE") === "ACTIVE";
  return isActive && node.description !== null && !isDown(node);
}

function isGlobal({ global, globalJob }: ServiceSpec): boolean {
  return Boolean(global || globalJob);
}

function namesOf(nodes: readonly Node[]): string {
  return fewNames(nodes.map(hostnameOf).sort());
}
