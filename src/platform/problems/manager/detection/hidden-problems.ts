// Most problems of a node are known only from its reports, so they leave the list when it goes down. That does not
// resolve them.
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isReportedDown } from "./node-problems.ts";

/** What the detection of a problem depends on. */
export interface Sources {
  readonly nodeIds: readonly string[];
  /** A volume's problems depend on the node that has its data now. */
  readonly volumeId?: string | undefined;
}

export function sourcesOf({ kind, object, objectId, sources }: Problem): Sources {
  const isOwnReport = object === "node" && kind !== "node-down" && kind !== "node-ahead";
  return {
    nodeIds: [...(isOwnReport ? [objectId] : []), ...(sources?.nodeIds ?? [])],
    ...(object === "volume" && { volumeId: objectId }),
  };
}

/** Whether a problem that is no longer listed may still exist. */
export function isHidden(view: StoreView, { nodeIds, volumeId = "" }: Sources): boolean {
  return [...nodeIds, view.get("volume", volumeId)?.home?.nodeId ?? ""].some((id) => {
    const node = view.get("node", id);
    return node !== undefined && isReportedDown(view, node);
  });
}

/** The problems, and those of the open alerts that a down node hides. */
export function withHiddenProblems(
  view: StoreView,
  problems: readonly Problem[],
  openAlerts: readonly Problem[],
): Problem[] {
  const listedIds = new Set(problems.map(({ id }) => id));
  const unlisted = openAlerts.filter(({ id }) => !listedIds.has(id));
  return [...problems, ...unlisted.filter((alert) => isHidden(view, sourcesOf(alert)))];
}
