import type { Node } from "../../gen/skep/Node.ts";
import type { PathAnswer } from "../../gen/skep/PathAnswer.ts";
import type { PathKind } from "../../gen/skep/PathKind.ts";
import { inventoryOf } from "../volumes/copies.ts";

/** What the node has last reported about a path; undefined if nothing. */
export function pathReportOf(node: Node | undefined, path: string): PathAnswer | undefined {
  return inventoryOf(node)?.hostPaths?.answers.find((answer) => answer.path === path);
}

export function pathKindOn(node: Node | undefined, path: string): PathKind | undefined {
  return pathReportOf(node, path)?.kind;
}

export function hasPath(node: Node | undefined, path: string): boolean {
  return (pathKindOn(node, path) ?? "PATH_MISSING") !== "PATH_MISSING";
}

/** Whether the node has more than an empty folder at the path. */
export function hasFilesAt(node: Node | undefined, path: string): boolean {
  return hasPath(node, path) && !pathReportOf(node, path)?.isEmpty;
}

/** Like `hasFilesAt`, but ignores dotfiles, which provisioning tools leave in otherwise empty folders. */
export function hasVisibleFilesAt(node: Node | undefined, path: string): boolean {
  return hasFilesAt(node, path) && !pathReportOf(node, path)?.hasOnlyHiddenFiles;
}

/** Whether the node can be expected to report on host paths. */
export function reportsHostPaths(node: Node): boolean {
  return node.status?.state !== "DOWN" && Boolean(inventoryOf(node)?.hostPaths);
}
