import { byText, fewNames } from "../base/lists.ts";
import { isPlaceholder, type NodeInfo } from "./node-info.ts";
import { nodeWithout } from "./node-without.ts";
import type { Pipeline } from "./pipeline.ts";

/** Continues the explanation of a pending task that would fit without the reservations of volumes; otherwise "". */
export function reservedRoomNote(pipeline: Pipeline, nodes: readonly NodeInfo[]): string {
  const names = nodes
    .filter((node) => node.holders.some(isPlaceholder))
    .filter((node) => pipeline.fits(nodeWithout(node, isPlaceholder)))
    .flatMap(({ holders }) => holders.filter(isPlaceholder))
    .map(({ serviceAnnotations }) => serviceAnnotations?.name ?? "");
  if (names.length === 0) return "";
  return `; room is reserved for the restore or move of ${fewNames([...new Set(names)].sort(byText))}`;
}
