import type { Authorship } from "../../../../manager/orchestrator/revisions/next-history.ts";
import { isReleaseInProgress, releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The author and number of the release in progress in the stack of `spec`. A dry run has no stored release. */
export function releaseAuthorship(
  view: StoreView,
  spec: Parameters<typeof stackOfSpec>[0],
  nowMs: number,
): Authorship {
  const release = releasesOf(view, stackOfSpec(spec)).find(isReleaseInProgress);
  return { nowMs, author: release?.origin?.user ?? "", release: release?.number ?? 0 };
}
