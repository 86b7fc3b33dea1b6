import type { Authorship } from "../../../../manager/orchestrator/revisions/next-history.ts";
import { activeReleaseOf, stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The author and number of the release in progress in the stack of `spec`. A dry run has no stored release. */
export function releaseAuthorship(
  view: StoreView,
  spec: Parameters<typeof stackOfSpec>[0],
  nowMs: number,
): Authorship {
  const release = activeReleaseOf(view, stackOfSpec(spec));
  const number = release === undefined || release.isTransient ? 0 : release.number;
  return { nowMs, author: release?.origin?.user ?? "", release: number };
}
