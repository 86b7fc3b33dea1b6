import { serviceLabels } from "../../api/syntax/service-labels.ts";
import { noteOn, noteOnPath } from "../../api/syntax/volume-note.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isDatabase } from "../database.ts";
import { hasStorageMounts, wantedPathsOf } from "../handover/storages.ts";
import { isGlobal, isGlobalJob } from "../service-mode.ts";
import { timestampMs } from "../time.ts";
import { allows } from "../volumes/allowed-nodes.ts";
import { isDown } from "../volumes/copies.ts";
import { isSingle, mustSpreadReplicas } from "../volumes/sharing.ts";
import { listOf } from "../volumes/volume-notes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import type { HostMount, SlotWriter } from "./host-mounts.ts";
import { hostMountsOf, isLocalOn, nodesDefining } from "./host-mounts.ts";
import { overlapsOnNodes } from "./locations.ts";
import { hasLegacyFailover } from "./older-versions/legacy-mounts.ts";
import {
  answersPaths,
  hasFilesAt,
  hasPath,
  hasVisibleFilesAt,
  pathAnswerOf,
  pathKindOn,
} from "./path-answers.ts";
import type { PathHome } from "./path-homes.ts";
import { homeOn, nodeOfHome, ownHomeOf, sharedHomeOf } from "./path-homes.ts";
import {
  followedMountsOf,
  followsPaths,
  isFreed,
  isSingleWriter,
  watchedPaths,
} from "./pinning.ts";

/** What the host paths of a task say about its node. */
export interface PathLimit {
  /** The nodes on which it may run; undefined if its constraints alone decide. */
  readonly nodes: readonly Node[] | undefined;
  /** Why it may run on no others. */
  readonly note: string;
  /** The paths whose home becomes the node that the task gets. */
  readonly pinnedPaths: readonly string[];
}

/** One host path of a task that needs a node. */
interface PathRequest {
  readonly view: VolumeView;
  readonly service: Service;
  readonly task: SlotWriter;
  readonly hostMount: HostMount;
  /** The nodes that the task's constraints allow. */
  readonly allowed: readonly Node[];
  /** The homes of other services would leave the task without a node. */
  readonly isOverconstrained: boolean;
}

const noLimit: PathLimit = { nodes: undefined, note: "", pinnedPaths: [] };

/** Pure: where the host paths of a task let it run. */
export function pathLimitOf(
  view: VolumeView,
  task: SlotWriter & Pick<Task, "serviceId">,
): PathLimit {
  const service = hasStorageMounts(task.spec) ? view.get("service", task.serviceId) : undefined;
  if (service === undefined || isGlobal(service) || isGlobalJob(service)) return noLimit;
  const [hostMounts, ofVolumes] = [
    followedMountsOf(view, service, task),
    limitsOfDefinitions(view, service, task),
  ];
  if (hostMounts.length + ofVolumes.length === 0) return noLimit;
  const allowed = [...view.all("node")].filter((node) => allows(task.spec, node));
  const limitIf = (isOverconstrained: boolean) =>
    intersect(allowed, [
      ...hostMounts.map((hostMount) =>
        limitOf({ view, service, task, hostMount, allowed, isOverconstrained }),
      ),
      ...ofVolumes,
    ]);
  const limit = limitIf(false);
  return limit.isContradictory ? limitIf(true) : limit;
}

function intersect(
  allowed: readonly Node[],
  limits: readonly PathLimit[],
): PathLimit & { readonly isContradictory?: boolean } {
  const pinnedPaths = limits.flatMap((limit) => limit.pinnedPaths);
  const narrow = limits.filter((limit) => allowed.some(({ id }) => excludes(limit, id)));
  if (narrow.length === 0) return { ...noLimit, pinnedPaths };
  const nodes = allowed.filter(({ id }) => !narrow.some((limit) => excludes(limit, id)));
  const reasons = [...new Set(narrow.map(({ note }) => note))].slice(0, 3).join(", and ");
  const isContradictory = nodes.length === 0 && narrow.every((limit) => limit.nodes?.length);
  const advice = isContradictory ? ": bring the paths to one node, or run a service for each" : "";
  return { nodes, note: reasons + advice, pinnedPaths, isContradictory };
}

/** Whether the limit excludes the node. */
export function excludes({ nodes }: PathLimit, nodeId: string | undefined): boolean {
  return nodes !== undefined && !nodes.some(({ id }) => id === nodeId);
}

/** Whether the task is on the only node that has its paths. It stays there even if the node is drained. */
export function isHeldByPaths(view: VolumeView, task: Task): boolean {
  const { nodes } = pathLimitOf(view, task);
  return nodes?.length === 1 && nodes[0]?.id === task.nodeId;
}

// A volume that `volume create` has given a device has that only on the nodes where the command ran.
function limitsOfDefinitions(
  view: VolumeView,
  service: Service,
  { spec }: SlotWriter,
): PathLimit[] {
  if (!isSingle(service) && !followsPaths(view, service)) return [];
  return (spec?.container?.mounts ?? []).flatMap((mount) => {
    const nodes = nodesDefining(mount, [...view.all("node")]).filter((node) => allows(spec, node));
    if (nodes.length === 0 || view.volumesNamed(mount.source).some(({ home }) => home?.copyId))
      return [];
    const note = `${noteOn(mount.source)} has its device only on ${listOf(nodes)}, until you create it on others too`;
    return { nodes, note, pinnedPaths: [] };
  });
}

function limitOf(request: PathRequest): PathLimit {
  const { view, service, hostMount, allowed } = request;
  const { path, mayCreate, isPerSlot } = hostMount;
  if (isFreed(service, hostMount) || (mustSpreadReplicas(service) && !isPerSlot))
    return mayCreate ? noLimit : whereItExists(request);
  if (isReplicatedInput(request)) return whereItExists(request);
  const own = ownHomeOf(view, service, path);
  if (own !== undefined) return atHome(request, own);
  if (hasLegacyFailover(view, service, hostMount)) return whereItExists(request);
  const needsHome = isSingleWriter(service, hostMount);
  const unrecorded = needsHome ? unrecordedHomeOf(request) : undefined;
  if (unrecorded !== undefined) return atHome(request, unrecorded);
  const shared = sharedHomeOf(view, path, allowed);
  if (shared !== undefined && joinsHome(request, shared))
    return awaitAnswers(request) ?? atHome(request, shared);
  return (needsHome ? firstPlacement(request) : undefined) ?? whereItExists(request);
}

/** Whether a task follows the home that another service has for its path, or for a folder above it. */
function joinsHome(
  { view, service, hostMount, isOverconstrained }: PathRequest,
  home: PathHome,
): boolean {
  const { path, isPerSlot } = hostMount;
  if (isPerSlot && !isSingle(service))
    return home.path === path || hasVisibleFilesAt(nodeOfHome(view, home), path);
  // A folder that each host had already, such as one for logs, is not worth the failover of replicas, or a wait for ever.
  return !home.hasFilesElsewhere || (isSingle(service) && !isOverconstrained);
}

/** Whether the mount reads files that the user has put on several nodes, and that no service writes. */
function isReplicatedInput({
  view,
  hostMount: { path, isWritable },
  allowed,
}: PathRequest): boolean {
  return (
    !isWritable &&
    allowed.filter((node) => hasFilesAt(node, path)).length > 1 &&
    ![...view.all("service")].some(({ spec }) =>
      overlapsOnNodes(allowed.slice(0, 1), path, wantedPathsOf(spec)),
    )
  );
}

/** The node of the last task, if that was placed before an upgrade, a change of the label, or scaling down to one. */
function unrecordedHomeOf({ view, service, hostMount }: PathRequest): PathHome | undefined {
  const { path } = hostMount;
  const rank = (task: Task) =>
    task.desiredState === "RUNNING" ? Number.MAX_SAFE_INTEGER : timestampMs(task.status?.runningAt);
  const [last] = view
    .tasksOfService(service.id)
    .filter((task) => mountOfPastRun(view, task, path)?.isWritable)
    .sort((a, b) => rank(b) - rank(a));
  const node = view.get("node", last?.nodeId ?? "");
  if (node === undefined) return undefined;
  // A node that went down before it was asked probably has the same kind of path as the others.
  const isSilent = isDown(node) && pathKindOn(node, path) === undefined;
  const witnesses = isSilent ? [...view.all("node")] : [node];
  return witnesses.some((witness) => isLocalOn(witness, hostMount))
    ? homeOn(view, node, path)
    : undefined;
}

function atHome(request: PathRequest, home: PathHome): PathLimit {
  const { view, hostMount, allowed } = request;
  const { path } = hostMount;
  const node = nodeOfHome(view, home);
  // The user has put a share in its place, or it has turned out to be a socket's folder.
  if (hasPath(node, path) && !isLocalOn(node, hostMount)) return whereItExists(request);
  const pinned = (nodes: readonly Node[], advice = "") => ({
    ...only(path, nodes, `has its data on node ${home.hostname}${advice}`),
    pinnedPaths: [path],
  });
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

/** The nodes to which the user may have moved the data of a home. `homeNode` is undefined if that was removed. */
function destinationsOf(
  { view, service, task, hostMount, allowed }: PathRequest,
  home: PathHome,
  homeNode: Node | undefined,
): Node[] {
  const { path } = hostMount;
  const holders = allowed.filter((node) => hasPath(node, path));
  const namesOneNode = task.spec?.placement?.constraints.some((text) =>
    /^\s*node\.(hostname|id)\s*==/i.test(text),
  );
  if (homeNode === undefined && namesOneNode) return holders;
  const mayHaveUnsavedData =
    isDatabase(service.spec) &&
    view.tasksOfService(service.id).some(({ status }) => status?.state === "RUNNING");
  const isUnused =
    !isDown(homeNode) &&
    pathAnswerOf(homeNode, path) &&
    !hasFilesAt(homeNode, path) &&
    !mayHaveUnsavedData;
  if (isUnused) return holders;
  const mayHaveCopy = hasVisibleFilesAt(homeNode, path) ? hasVisibleFilesAt : hasFilesAt;
  return holders.filter(
    (node) =>
      mayHaveCopy(node, path) &&
      (namesOneNode || !home.hasFilesElsewhere || !isLocalOn(node, hostMount)),
  );
}

/** Where a single writer may begin; undefined if its path needs no home, or no node has it. */
function firstPlacement(request: PathRequest): PathLimit | undefined {
  const { hostMount, allowed } = request;
  const { path } = hostMount;
  const holders = allowed.filter((node) => hasPath(node, path));
  // On other nodes, the path may be a mount point without its share.
  const remote = holders.filter((node) => !isLocalOn(node, hostMount));
  if (remote.length > 0) return remote.length < holders.length ? only(path, remote) : undefined;
  const waiting = awaitAnswers(request);
  if (waiting !== undefined || holders.length === 0) return waiting;
  const withFiles = [hasVisibleFilesAt, hasFilesAt]
    .map((hasFiles) => holders.filter((node) => hasFiles(node, path)))
    .find((nodes) => nodes.length > 0);
  return { ...only(path, withFiles ?? holders), pinnedPaths: [path] };
}

/** The limit of a mount without a home: any node that has the path. A folder that a task creates gets a home. */
function whereItExists(request: PathRequest): PathLimit {
  const { view, service, hostMount, allowed } = request;
  const { path, mayCreate, isWritable } = hostMount;
  const isShare = allowed.some((node) => pathKindOn(node, path) === "PATH_SHARED");
  const silent = allowed.filter((node) => pathKindOn(node, path) === undefined);
  const hasRunWithIt = (task: Task) => mountOfPastRun(view, task, path) !== undefined;
  const holders = [
    ...allowed.filter((node) => (isShare ? hasFilesAt : hasPath)(node, path)),
    // A daemon that has just started has not answered yet.
    ...silent.filter(({ id }) => view.tasksOfNode(id).some(hasRunWithIt)),
  ];
  // A node that cannot be asked is worth a try, unless the task would create an empty folder there.
  const unasked = mayCreate ? [] : silent.filter((node) => !answersPaths(node));
  if (holders.length > 0) return only(path, [...new Set([...holders, ...unasked])]);
  const waiting = awaitAnswers(request);
  if (waiting !== undefined || !mayCreate) return waiting ?? noLimit;
  return isWritable && view.tasksOfService(service.id).some(hasRunWithIt)
    ? only(
        path,
        [],
        "is on no node on which the service may run, and had data before: copy or create it there",
      )
    : { ...noLimit, pinnedPaths: [path] };
}

function awaitAnswers({ view, hostMount: { path }, allowed }: PathRequest): PathLimit | undefined {
  const awaited = allowed.filter(
    (node) => answersPaths(node) && pathKindOn(node, path) === undefined,
  );
  return awaited.length > 0 && watchedPaths(view).includes(path)
    ? only(path, [], `is being looked for on ${listOf(awaited)}`)
    : undefined;
}

function only(
  path: string,
  nodes: readonly Node[],
  text = `is only on ${listOf(nodes)}`,
): PathLimit {
  return { nodes, note: `${noteOnPath(path)} ${text}`, pinnedPaths: [] };
}

/** The task's mount of the path, if the task has ever run. */
function mountOfPastRun(view: VolumeView, task: Task, path: string): HostMount | undefined {
  if (!task.status?.runningAt) return undefined;
  const node = view.get("node", task.nodeId);
  return hostMountsOf(task, node ? [node] : []).find((hostMount) => hostMount.path === path);
}
