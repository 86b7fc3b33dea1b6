import { overlapsAny } from "../../api/syntax/storage-path.ts";
import { noteOnPath } from "../../api/syntax/volume-note.ts";
import type { MadeFolder } from "../../gen/skep/MadeFolder.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { wantedPathsOf } from "../handover/storages.ts";
import { allows } from "../volumes/allowed-nodes.ts";
import { isKeptApart, isSingle } from "../volumes/sharing.ts";
import { listOf } from "../volumes/volume-notes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import {
  answersPaths,
  type Bind,
  bindsOf,
  followsPaths,
  hasBinds,
  hasFilesAt,
  hasPath,
  pathKindOn,
  watchedPaths,
} from "./binds.ts";

/** What the bind mounts of a task say about its node. */
export interface PathLimit {
  /** The nodes on which it may run; undefined if its constraints alone decide. */
  readonly nodes: readonly Node[] | undefined;
  /** Why it may run on no others. */
  readonly note: string;
  /** The folders that keep its service on the node that it gets. */
  readonly made: readonly string[];
}

const noLimit: PathLimit = { nodes: undefined, note: "", made: [] };

/** Pure: where the bind mounts of a task let it run. */
export function pathLimitOf(view: VolumeView, task: Pick<Task, "spec" | "serviceId">): PathLimit {
  const service = hasBinds(task.spec) ? view.get("service", task.serviceId) : undefined;
  if (service === undefined || !followsPaths(view, service)) return noLimit;
  const allowed = [...view.all("node")].filter((node) => allows(task.spec, node));
  const limits = bindsOf(task.spec).map((bind) => limitOf(view, service, bind, allowed));
  const made = limits.flatMap((limit) => limit.made);
  const narrow = limits.filter(({ nodes = allowed }) => nodes.length < allowed.length);
  if (narrow.length === 0) return { ...noLimit, made };
  return {
    nodes: allowed.filter((node) => narrow.every(({ nodes }) => nodes?.includes(node))),
    note: [...new Set(narrow.map(({ note }) => note))].slice(0, 3).join(", and "),
    made,
  };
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

/** The paths on the node's own disk to which a task there would write. */
export function localDataOf(task: Pick<Task, "spec">, node: Node | undefined): string[] {
  return bindsOf(task.spec).flatMap(({ path, isWritable }) =>
    isWritable && pathKindOn(node, path) === "PATH_LOCAL" ? path : [],
  );
}

function limitOf(
  view: VolumeView,
  service: Service,
  bind: Bind,
  allowed: readonly Node[],
): PathLimit {
  const { path, mayCreate } = bind;
  const isApart = isKeptApart(service);
  if (mayCreate && isApart) return noLimit;
  const only = (nodes: readonly Node[], text: string, made: string[] = []) => ({
    nodes,
    note: `${noteOnPath(path)} ${text}`,
    made,
  });
  const holders = allowed.filter((node) => hasPath(node, path));
  const filled = holders.filter((node) => hasFilesAt(node, path));
  const folder =
    isApart || (!bind.isWritable && filled.length > 1 && !isWrittenByAny(view, path))
      ? undefined
      : madeFolderOf(view, service, path, allowed, holders.length > 0);
  if (folder !== undefined) {
    const node = allowed.find(({ id }) => id === folder.nodeId);
    const text = `has its data on node ${folder.hostname}`;
    const isOwnDisk = (pathKindOn(node, path) ?? "PATH_LOCAL") === "PATH_LOCAL";
    if (node !== undefined && (isOwnDisk || holders.length === 0))
      return only([node], text, [path]);
    // The user has taken the folder or the service away from that node.
    const targets = hasFilesAt(view.get("node", folder.nodeId), path) ? filled : holders;
    return only(targets, `${text}: copy it to a node on which the service may run`, [path]);
  }
  if (holders.length > 0 && isOfOneNode(view, service, bind)) {
    const nodes = filled.length > 0 ? filled : holders;
    return only(nodes, `is only on ${listOf(nodes)}`, [path]);
  }
  const silent = allowed.filter((node) => pathKindOn(node, path) === undefined);
  // A daemon that has just started has not answered yet.
  const known = [
    ...holders,
    ...silent.filter(({ id }) => view.tasksOfNode(id).some((task) => hasRunWith(task, path))),
  ];
  // A node that cannot be asked is worth a try, unless the task would make an empty folder there.
  const nodes = [
    ...new Set([...known, ...silent.filter((node) => !mayCreate && !answersPaths(node))]),
  ];
  const awaited = known.length === 0 ? silent.filter(answersPaths) : [];
  if (awaited.length > 0 && watchedPaths(view).includes(path))
    return only([], `is being looked for on ${listOf(awaited)}`);
  if (known.length > 0) return only(nodes, `is only on ${listOf(nodes)}`);
  if (!mayCreate) return noLimit;
  const hadData =
    bind.isWritable && view.tasksOfService(service.id).some((task) => hasRunWith(task, path));
  return hadData
    ? only(
        [],
        "is on no node on which the service may run, and had data before: copy or create it there",
      )
    : { ...noLimit, made: [path] };
}

// A folder that has files on several nodes, such as /var/log, is not the data of one service.
function isOfOneNode(view: VolumeView, service: Service, { path, isWritable }: Bind): boolean {
  const nodes = [...view.all("node")].filter((node) => hasPath(node, path) || answersPaths(node));
  const isLocal = nodes.every((node) =>
    ["PATH_LOCAL", "PATH_MISSING"].includes(pathKindOn(node, path) ?? ""),
  );
  const filled = nodes.filter((node) => hasFilesAt(node, path));
  return isWritable && isSingle(service) && isLocal && filled.length < Math.min(2, nodes.length);
}

// Services that name one folder, or one below the other, see the same files, unless constraints keep them apart.
function madeFolderOf(
  view: VolumeView,
  service: Service,
  path: string,
  allowed: readonly Node[],
  exists: boolean,
): MadeFolder | undefined {
  const own = service.madeFolders?.folders.find((folder) => folder.path === path);
  if (own !== undefined) return own;
  return [...view.all("service")]
    .flatMap(({ madeFolders }) => madeFolders?.folders ?? [])
    .filter(({ nodeId }) => !view.get("node", nodeId) || allowed.some(({ id }) => id === nodeId))
    .find((folder) => isWithin(path, folder.path) || (!exists && isWithin(folder.path, path)));
}

function isWrittenByAny(view: VolumeView, path: string): boolean {
  return [...view.all("service")].some(({ spec }) => overlapsAny(path, wantedPathsOf(spec)));
}

function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}

function hasRunWith({ spec, status }: Task, path: string): boolean {
  return Boolean(status?.runningAt) && bindsOf(spec).some((bind) => bind.path === path);
}
