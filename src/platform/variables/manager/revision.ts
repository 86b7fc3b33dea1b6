import { createHash } from "node:crypto";
import { because } from "../../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../../base/errors.ts";
import { hasSucceeded, releasesOf, releaseWithCommit } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";

/**
 * A digest of the state that a client's plan is based on: the current release, later manual changes, and the variables.
 */
export function revisionOf(view: StoreView, stack: string): string {
  const releases = releasesOf(view, stack);
  const current = releases.find(hasSucceeded);
  const state = [
    current?.number,
    current?.meta?.createdAt,
    // A request that changes no service replaces these without a new release.
    current?.origin?.inputs?.files.map(({ text }) => text),
    current?.origin?.inputs?.earlier?.groups.map(({ services }) => services),
    releaseWithCommit(releases)?.origin?.place?.checkout?.ancestors,
    releases
      .filter(({ number }) => number >= (current?.number ?? 0))
      .flatMap(({ byHand: manualChanges }) => manualChanges ?? []),
    view.get("variables", stack)?.meta?.version?.index,
  ];
  return createHash("sha256").update(JSON.stringify(state)).digest("hex");
}

/** Throws FAILED_PRECONDITION if a request names a revision that its stack no longer has. */
export function checkRevision(
  view: StoreView,
  { stack, revision }: { readonly stack: string; readonly revision?: string },
): void {
  if (revision && revision !== revisionOf(view, stack)) throw stackChanged(stack);
}

export function stackChanged(stack: string): ClusterError {
  const message = `stack ${stack} or its variables have changed since this command began; run it again`;
  return new ClusterError("FAILED_PRECONDITION", message, because("stack-changed"));
}
