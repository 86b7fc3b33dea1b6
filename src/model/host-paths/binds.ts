import type { Node } from "../../gen/skep/Node.ts";
import type { PathKind } from "../../gen/skep/PathKind.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { releasesOf, stackOfSpec } from "../releases.ts";
import { isGlobal, isGlobalJob } from "../service-mode.ts";
import { inventoryOf } from "../volumes/copies.ts";
import type { VolumeView } from "../volumes/volume-view.ts";

/** The answers are part of a node's description. Nodes are not asked for paths beyond this, which then limit no task. */
const pathsBytesMax = 8 * 1024;

/** A bind mount whose source is the same for all tasks. */
export interface Bind {
  readonly path: string;
  readonly isWritable: boolean;
  readonly mayCreate: boolean;
}

/** This is cheap enough for every task. */
export function hasBinds(spec: TaskSpec | null | undefined): boolean {
  return spec?.container?.mounts.some(({ type }) => type === "BIND") ?? false;
}

export function bindsOf(spec: TaskSpec | null | undefined): Bind[] {
  return (spec?.container?.mounts ?? [])
    .filter(({ type, source }) => type === "BIND" && !source.includes("{{"))
    .map(({ source, readOnly, bind }) => ({
      path: source,
      isWritable: !readOnly,
      mayCreate: bind?.createMountpoint === true,
    }));
}

/** Whether bind mounts choose the nodes of the service. In Docker's meaning they do not. */
export function followsPaths(view: VolumeView, service: Service): boolean {
  if (isGlobal(service) || isGlobalJob(service)) return false;
  // A service that an older leader has released has no mark.
  return service.isReleased ?? releasesOf(view, stackOfSpec(service.spec)).length > 0;
}

/** The paths that all nodes keep an eye on. */
export function watchedPaths(view: VolumeView): string[] {
  const paths = [...view.all("service")]
    .filter((service) => hasBinds(service.spec?.task) && followsPaths(view, service))
    .flatMap(({ spec }) => bindsOf(spec?.task).map(({ path }) => path));
  return limitPaths(paths.sort((a, b) => (a < b ? -1 : 1)));
}

/** The first paths that fit into a question, each once. */
export function limitPaths(paths: readonly string[]): string[] {
  let freeBytes = pathsBytesMax;
  return [...new Set(paths)].filter((path) => {
    freeBytes -= Buffer.byteLength(path) + 8;
    return freeBytes >= 0;
  });
}

/** What the node has last said of a path; undefined if nothing. */
export function pathKindOn(node: Node | undefined, path: string): PathKind | undefined {
  return inventoryOf(node)?.hostPaths?.answers.find((answer) => answer.path === path)?.kind;
}

export function hasPath(node: Node | undefined, path: string): boolean {
  return (pathKindOn(node, path) ?? "PATH_MISSING") !== "PATH_MISSING";
}

/** Whether the node has more than an empty folder at the path. */
export function hasFilesAt(node: Node | undefined, path: string): boolean {
  const answer = inventoryOf(node)?.hostPaths?.answers.find((one) => one.path === path);
  return hasPath(node, path) && !answer?.isEmpty;
}

/** Whether an answer can be expected of the node. Older nodes give none. */
export function answersPaths(node: Node): boolean {
  return node.status?.state !== "DOWN" && Boolean(inventoryOf(node)?.hostPaths);
}
