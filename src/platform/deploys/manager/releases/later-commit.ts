import type { Release } from "../../../../gen/skep/Release.ts";
import { releaseWithCommit } from "../../../../model/releases.ts";

/**
 * Handles a no-op deploy of a later Git commit: returns the running release with that commit's ancestors recorded, or
 * undefined if there is nothing to record. The later commit may revert one that is still being built, whose deploy must
 * then be recognized as outdated.
 */
export function withLaterCommit(
  releases: readonly Release[],
  incoming: Release["origin"],
): Release | undefined {
  const running = releaseWithCommit(releases);
  const [origin, ancestors = []] = [running?.origin, incoming?.place?.checkout?.ancestors];
  if (!running || !origin?.place?.checkout || !incoming) return undefined;
  const { place, gitCommit } = origin;
  const known = origin.place.checkout;
  if (incoming.gitCommit.endsWith("-dirty")) return undefined;
  // Ancestors are abbreviated commit hashes.
  const descendsFromRunning = ancestors.some((ancestor) => gitCommit.startsWith(ancestor));
  const isKnownAncestor = known.ancestors.some((ancestor) =>
    incoming.gitCommit.startsWith(ancestor),
  );
  const isAlreadyRecorded = ancestors.join() === known.ancestors.join();
  if (!descendsFromRunning || isKnownAncestor || isAlreadyRecorded) return undefined;
  return {
    ...running,
    origin: { ...origin, place: { ...place, checkout: { ...known, ancestors } } },
  };
}
