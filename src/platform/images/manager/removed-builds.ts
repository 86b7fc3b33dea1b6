import { lastOfEach } from "../../../base/lists.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { StackBuild } from "../../../gen/skep/StackBuild.ts";
import type { Transaction } from "../../../store/store-view.ts";

/** Beyond this number, the oldest records are dropped, and any deployer may run those images. */
const buildsMax = 500;

/** Removes a release of a stack that is going away. Its images stay on the nodes, so their owner stays on record. */
export function removeRelease(tx: Transaction, release: Release): void {
  tx.remove("release", release.id);
  const [cluster, added] = [tx.cluster(), buildsOf(release)];
  if (cluster === undefined || added.length === 0) return;
  const builds = distinctBuilds([...(cluster.removedBuilds?.builds ?? []), ...added]);
  tx.update("cluster", { ...cluster, removedBuilds: { builds: builds.slice(-buildsMax) } });
}

/** The images that a release records as built. */
export function buildsOf({ stack, steps }: Release): StackBuild[] {
  return steps.flatMap(({ buildKey: key, image: reference }) =>
    key ? { stack, key, reference } : [],
  );
}

export function distinctBuilds(builds: readonly StackBuild[]): StackBuild[] {
  return lastOfEach(builds, ({ stack, reference }) => `${stack} ${reference}`);
}
