import { serviceLabels } from "../../api/syntax/service-labels.ts";
import { hostPathNotePrefix, volumeNotePrefix } from "../../api/syntax/volume-note.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isDatabase } from "../database.ts";
import { hasStorageMounts, requestedPathsOf } from "../handover/storages.ts";
import { isGlobal, isGlobalJob } from "../service-mode.ts";
import { timestampMs } from "../time.ts";
import { constraintsAllow } from "../volumes/allowed-nodes.ts";
import { isDown } from "../volumes/copies.ts";
import { isSingleReplica, mustSpreadReplicas } from "../volumes/sharing.ts";
import { nodeListText } from "../volumes/volume-notes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { failsOverBetweenCopies } from "./failover-mounts.ts";
import type { HostMount, SlotStorageSpec } from "./host-mounts.ts";
import { hostMountsOf, isLocalOn, nodesDefining } from "./host-mounts.ts";
import { overlapsOnNodes } from "./locations.ts";
import type { PathHome } from "./path-homes.ts";
import { newPathHome, nodeOfHome, ownHomeOf, sharedHomeOf } from "./path-homes.ts";
import {
  hasFilesAt,
  hasPath,
  hasVisibleFilesAt,
  pathKindOn,
  pathReportOf,
  reportsHostPaths,
} from "./path-reports.ts";
import {
  isPlacedByHostPaths,
  isSingleWriter,
  mayFailOverWithoutData,
  placementMountsOf,
  watchedPaths,
} from "./pinning.ts";

/**
 * The implicit placement constraint that follows from a task's host paths, in addition to the constraints in its spec.
 * A path may have a "home": the node that is recorded as holding the service's data at that path.
 */
export interface PathConstraint {
  /** The nodes on which the task may run; undefined if only the constraints in its spec apply. */
  readonly nodes: readonly Node[] | undefined;
  /** Explains to the user why other nodes are excluded. */
  readonly note: string;
  /** The host paths that exclude those nodes. */
  readonly limitingPaths: readonly string[];
  /** The paths whose home is set to the node that the task is assigned to. */
  readonly pinnedPaths: readonly string[];
}

/** The inputs for evaluating one host path of a task. */
interface PathRequest {
  readonly view: VolumeView;
  readonly service: Service;
  readonly task: SlotStorageSpec;
  readonly hostMount: HostMount;
  /** The nodes that the constraints in the task's spec allow. */
  readonly allowed: readonly Node[];
  /** Set on the second pass, when following the homes of other services left the task without a node. */
  readonly isOverconstrained: boolean;
}

const unconstrained: PathConstraint = {
  nodes: undefined,
  note: "",
  limitingPaths: [],
  pinnedPaths: [],
};

/** Computes on which nodes a task's host paths allow it to run. */
export function pathConstraintOf(
  view: VolumeView,
  task: SlotStorageSpec & Pick<Task, "serviceId">,
): PathConstraint {
  const service = hasStorageMounts(task.spec) ? view.get("service", task.serviceId) : undefined;
  if (service === undefined || isGlobal(service) || isGlobalJob(service)) return unconstrained;
  const hostMounts = placementMountsOf(view, service, task);
  const volumeConstraints = deviceVolumeConstraints(view, service, task);
  if (hostMounts.length + volumeConstraints.length === 0) return unconstrained;
  const allowed = [...view.all("node")].filter((node) => constraintsAllow(task.spec, node));
  const computeConstraint = (isOverconstrained: boolean) =>
    intersect(allowed, [
      ...hostMounts.map((hostMount) =>
        constraintOf({ view, service, task, hostMount, allowed, isOverconstrained }),
      ),
      ...volumeConstraints,
    ]);
  const constraint = computeConstraint(false);
  return constraint.isContradictory ? computeConstraint(true) : constraint;
}

function intersect(
  allowed: readonly Node[],
  constraints: readonly PathConstraint[],
): PathConstraint & { readonly isContradictory?: boolean } {
  const pinnedPaths = constraints.flatMap((constraint) => constraint.pinnedPaths);
  const restrictive = constraints.filter((constraint) =>
    allowed.some(({ id }) => constraintExcludesNode(constraint, id)),
  );
  if (restrictive.length === 0) return { ...unconstrained, pinnedPaths };
  const nodes = allowed.filter(
    ({ id }) => !restrictive.some((constraint) => constraintExcludesNode(constraint, id)),
  );
  const reasons = [...new Set(restrictive.map(({ note }) => note))].slice(0, 3).join(", and ");
  // Each constraint can be met alone, but no node meets them all.
  const isContradictory =
    nodes.length === 0 && restrictive.every((constraint) => constraint.nodes?.length);
  const advice = isContradictory ? ": bring the paths to one node, or run a service for each" : "";
  const limitingPaths = restrictive.flatMap((constraint) => constraint.limitingPaths);
  return { nodes, note: reasons + advice, limitingPaths, pinnedPaths, isContradictory };
}

export function constraintExcludesNode(
  { nodes }: PathConstraint,
  nodeId: string | undefined,
): boolean {
  return nodes !== undefined && !nodes.some(({ id }) => id === nodeId);
}

/** Whether the task is on the only node that has its paths. It stays there even if the node is drained. */
export function isPinnedByPaths(view: VolumeView, task: Task): boolean {
  const { nodes } = pathConstraintOf(view, task);
  return nodes?.length === 1 && nodes[0]?.id === task.nodeId;
}

// A volume created with a device by `volume create` has that device only on the nodes where the command ran.
function deviceVolumeConstraints(
  view: VolumeView,
  service: Service,
  { spec }: SlotStorageSpec,
): PathConstraint[] {
  if (!isSingleReplica(service) && !isPlacedByHostPaths(view, service)) return [];
  return (spec?.container?.mounts ?? []).flatMap((mount) => {
    const nodes = nodesDefining(mount, [...view.all("node")]).filter((node) =>
      constraintsAllow(spec, node),
    );
    if (nodes.length === 0) return [];
    const hasDataAsPlainVolume = view.volumesNamed(mount.source).some(({ home }) => home?.copyId);
    if (hasDataAsPlainVolume) return [];
    const note = `${volumeNotePrefix(mount.source)} has its device only on ${nodeListText(nodes)}, until you create it on others too`;
    return { ...unconstrained, nodes, note };
  });
}

/** The constraint for one host path. The first rule that applies decides. */
function constraintOf(request: PathRequest): PathConstraint {
  const { view, service, hostMount, allowed } = request;
  const { path, mayCreate, isPerSlot } = hostMount;
  const mustNotPin =
    mayFailOverWithoutData(service, hostMount) || (mustSpreadReplicas(service) && !isPerSlot);
  if (mustNotPin) return mayCreate ? unconstrained : constrainToNodesWithPath(request);
  if (isReplicatedInput(request)) return constrainToNodesWithPath(request);
  const ownHome = ownHomeOf(view, service, path);
  if (ownHome !== undefined) return constrainToHome(request, ownHome);
  if (failsOverBetweenCopies(view, service, hostMount)) return constrainToNodesWithPath(request);
  const needsHome = isSingleWriter(service, hostMount);
  const unrecorded = needsHome ? unrecordedHomeOf(request) : undefined;
  if (unrecorded !== undefined) return constrainToHome(request, unrecorded);
  const shared = sharedHomeOf(view, path, allowed);
  if (shared !== undefined && followsSharedHome(request, shared))
    return pendingReportsConstraint(request) ?? constrainToHome(request, shared);
  if (!needsHome) return constrainToNodesWithPath(request);
  return firstPlacement(request) ?? constrainToNodesWithPath(request);
}

/** Whether a task follows the home that another service has for its path, or for a folder above it. */
function followsSharedHome(
  { view, service, hostMount, isOverconstrained }: PathRequest,
  home: PathHome,
): boolean {
  const { path, isPerSlot } = hostMount;
  if (isPerSlot && !isSingleReplica(service))
    return home.path === path || hasVisibleFilesAt(nodeOfHome(view, home), path);
  // A folder that already existed on other hosts, such as a log folder, does not justify pinning all replicas to one
  // node or leaving the task pending forever.
  return !home.hasFilesElsewhere || (isSingleReplica(service) && !isOverconstrained);
}

/** Whether the mount reads files that the user has put on several nodes, and that no service writes. */
function isReplicatedInput({
  view,
  hostMount: { path, isWritable },
  allowed,
}: PathRequest): boolean {
  if (isWritable) return false;
  const nodesWithFiles = allowed.filter((node) => hasFilesAt(node, path));
  if (nodesWithFiles.length <= 1) return false;
  // Aliases of the path are resolved on a single node only.
  const sampleNodes = allowed.slice(0, 1);
  const writesPath = ({ spec }: Service) =>
    overlapsOnNodes(sampleNodes, path, requestedPathsOf(spec));
  return ![...view.all("service")].some(writesPath);
}

/**
 * Infers a home from the node of the last task, for a path without a recorded home. The record is missing if that task
 * was placed before an upgrade, a change of the host-paths label, or a scale-down to one replica.
 */
function unrecordedHomeOf({ view, service, hostMount }: PathRequest): PathHome | undefined {
  const { path } = hostMount;
  const recency = (task: Task) =>
    task.desiredState === "RUNNING" ? Number.MAX_SAFE_INTEGER : timestampMs(task.status?.runningAt);
  const [last] = view
    .tasksOfService(service.id)
    .filter((task) => mountOfPastRun(view, task, path)?.isWritable)
    .sort((a, b) => recency(b) - recency(a));
  const node = view.get("node", last?.nodeId ?? "");
  if (node === undefined) return undefined;
  // If the node went down before reporting on the path, assume that it has the same kind of path as other nodes.
  const hasNoReport = isDown(node) && pathKindOn(node, path) === undefined;
  const referenceNodes = hasNoReport ? [...view.all("node")] : [node];
  return referenceNodes.some((reference) => isLocalOn(reference, hostMount))
    ? newPathHome(view, node, path)
    : undefined;
}

function constrainToHome(request: PathRequest, home: PathHome): PathConstraint {
  const { view, hostMount, allowed } = request;
  const { path } = hostMount;
  const node = nodeOfHome(view, home);
  // The path is not local data after all: the user has mounted a network share there, or it is a socket directory.
  if (hasPath(node, path) && !isLocalOn(node, hostMount)) return constrainToNodesWithPath(request);
  const pinned = (nodes: readonly Node[], advice = "") => ({
    ...constrainTo(path, nodes, `has its data on node ${home.hostname}${advice}`),
    pinnedPaths: [path],
  });
  // The task stays on the home's node, unless that node is removed, is excluded by constraints, or the user has moved
  // the folder to another node.
  const destinations = destinationsOf(request, home, node);
  const hasMovedAway =
    pathKindOn(node, path) === "PATH_MISSING" &&
    destinations.some((other) => hasFilesAt(other, path));
  if (node !== undefined && allowed.includes(node) && !hasMovedAway) return pinned([node]);
  return pinned(
    hasMovedAway ? destinations.filter((other) => hasFilesAt(other, path)) : destinations,
    `: copy it to another node, and constrain the service to that with node.hostname==NAME; to go on without the data, give it the label ${serviceLabels.hostPaths}=free`,
  );
}

/** The nodes to which the user may have moved a home's data. `homeNode` is undefined if the node was removed. */
function destinationsOf(
  { view, service, task, hostMount, allowed }: PathRequest,
  home: PathHome,
  homeNode: Node | undefined,
): Node[] {
  const { path } = hostMount;
  const nodesWithPath = allowed.filter((node) => hasPath(node, path));
  const namesOneNode = task.spec?.placement?.constraints.some((text) =>
    /^\s*node\.(hostname|id)\s*==/i.test(text),
  );
  if (homeNode === undefined && namesOneNode) return nodesWithPath;
  const mayHaveUnsavedData =
    isDatabase(service.spec) &&
    view.tasksOfService(service.id).some(({ status }) => status?.state === "RUNNING");
  const isHomeEmpty =
    !isDown(homeNode) &&
    pathReportOf(homeNode, path) &&
    !hasFilesAt(homeNode, path) &&
    !mayHaveUnsavedData;
  // Without data to lose, any node that has the path will do.
  if (isHomeEmpty) return nodesWithPath;
  // A folder with only dotfiles cannot be a copy of a home that has visible files.
  const mayHaveCopy = hasVisibleFilesAt(homeNode, path) ? hasVisibleFilesAt : hasFilesAt;
  // If other nodes had files at the path before the home was chosen, local files there need not be a copy of the data.
  // They only count if the user has named the node.
  const mayHaveUnrelatedFiles = (node: Node) =>
    home.hasFilesElsewhere && isLocalOn(node, hostMount);
  return nodesWithPath.filter(
    (node) => mayHaveCopy(node, path) && (namesOneNode || !mayHaveUnrelatedFiles(node)),
  );
}

/** Where a single writer may be placed initially; undefined if its path needs no home, or exists on no node. */
function firstPlacement(request: PathRequest): PathConstraint | undefined {
  const { hostMount, allowed } = request;
  const { path } = hostMount;
  const nodesWithPath = allowed.filter((node) => hasPath(node, path));
  // Prefer nodes that have the share mounted. On the others, the path may be a bare mount point.
  const remote = nodesWithPath.filter((node) => !isLocalOn(node, hostMount));
  if (remote.length > 0)
    return remote.length < nodesWithPath.length ? constrainTo(path, remote) : undefined;
  const waitForReports = pendingReportsConstraint(request);
  if (waitForReports !== undefined) return waitForReports;
  if (nodesWithPath.length === 0) return undefined;
  // Prefer nodes with visible files at the path, then those with only dotfiles.
  const withFiles = [hasVisibleFilesAt, hasFilesAt]
    .map((hasFiles) => nodesWithPath.filter((node) => hasFiles(node, path)))
    .find((nodes) => nodes.length > 0);
  return { ...constrainTo(path, withFiles ?? nodesWithPath), pinnedPaths: [path] };
}

/** The constraint of a mount without a home: any node that has the path. A folder that a task creates gets a home. */
function constrainToNodesWithPath(request: PathRequest): PathConstraint {
  const { view, service, hostMount, allowed } = request;
  const { path, mayCreate, isWritable } = hostMount;
  const isShare = allowed.some((node) => pathKindOn(node, path) === "PATH_SHARED");
  const unreported = allowed.filter((node) => pathKindOn(node, path) === undefined);
  const hasRunWithPath = (task: Task) => mountOfPastRun(view, task, path) !== undefined;
  const nodesWithPath = [
    // For a network share, an empty folder may be a bare mount point.
    ...allowed.filter((node) => (isShare ? hasFilesAt(node, path) : hasPath(node, path))),
    // A daemon that has just started has not reported its paths yet.
    ...unreported.filter(({ id }) => view.tasksOfNode(id).some(hasRunWithPath)),
  ];
  // A node that cannot report paths is worth trying, unless the task would create an empty folder there.
  const unableToReport = mayCreate ? [] : unreported.filter((node) => !reportsHostPaths(node));
  if (nodesWithPath.length > 0)
    return constrainTo(path, [...new Set([...nodesWithPath, ...unableToReport])]);
  const waitForReports = pendingReportsConstraint(request);
  if (waitForReports !== undefined) return waitForReports;
  if (!mayCreate) return unconstrained;
  const hadData = isWritable && view.tasksOfService(service.id).some(hasRunWithPath);
  if (!hadData) return { ...unconstrained, pinnedPaths: [path] };
  return constrainTo(
    path,
    [],
    "is on no node on which the service may run, and had data before: copy or create it there",
  );
}

/** Excludes all nodes while reports on the path are still outstanding; otherwise undefined. */
function pendingReportsConstraint({
  view,
  hostMount: { path },
  allowed,
}: PathRequest): PathConstraint | undefined {
  const awaited = allowed.filter(
    (node) => reportsHostPaths(node) && pathKindOn(node, path) === undefined,
  );
  return awaited.length > 0 && watchedPaths(view).includes(path)
    ? constrainTo(path, [], `is being looked for on ${nodeListText(awaited)}`)
    : undefined;
}

function constrainTo(
  path: string,
  nodes: readonly Node[],
  text = `is only on ${nodeListText(nodes)}`,
): PathConstraint {
  const note = `${hostPathNotePrefix(path)} ${text}`;
  return { nodes, note, limitingPaths: [path], pinnedPaths: [] };
}

/** The task's mount of the path, if the task has ever run. */
function mountOfPastRun(view: VolumeView, task: Task, path: string): HostMount | undefined {
  if (!task.status?.runningAt) return undefined;
  const node = view.get("node", task.nodeId);
  return hostMountsOf(task, node ? [node] : []).find((hostMount) => hostMount.path === path);
}
