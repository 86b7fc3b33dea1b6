import type { CopyComparison } from "../../../../gen/skep/CopyComparison.ts";
import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../../store/store-view.ts";

// A failover replaces a home copy that is unusable, usually because its node is down. The record of that copy says so,
// and protects it until a user deletes it, or its node has compared it with the backup. File times prove nothing, since
// fdatasync does not save them.

/** Whether replacing the home copy now is a failover. Whoever replaces a usable copy means to drop its writes. */
export function isFailover(view: StoreView, { name, home }: Volume): boolean {
  return home !== null && !["ready", "activating"].includes(homeStateOf(view, name, home).kind);
}

/** Whether the copy must be kept, because nothing proves that its replacement has all of its data. */
export function mayHaveNewerWrites({ failoverKind, comparison }: ReplacedCopy): boolean {
  return Boolean(failoverKind) && comparison?.outcome !== "COMPARISON_EQUAL";
}

/** The next comparison that a node has to make for the volume. */
export function pendingComparisonOf(
  { replaced }: Volume,
  nodeId: string,
): CopyComparison | undefined {
  return (
    replaced.find((it) => it.nodeId === nodeId && isComparisonPending(it))?.comparison ?? undefined
  );
}

export function isComparisonPending({ comparison }: ReplacedCopy): boolean {
  return comparison?.outcome === "COMPARISON_PENDING";
}
