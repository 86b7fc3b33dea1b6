import { ClusterError } from "../../../../base/errors.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import { type FileTable, usesFile } from "../../../../manager/common/file-references.ts";
import { servicesThatNeed } from "../../../../manager/orchestrator/needed-objects.ts";
import { nameOf } from "../../../../model/object-name.ts";
import {
  hasSucceeded,
  releasesOf,
  stackOfSpec,
  storedReleasesOf,
} from "../../../../model/releases.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { checkNotForRepository } from "../../../backups/manager/repository/spec.ts";
import { removeRelease } from "../../../images/manager/removed-builds.ts";
import { isHeld } from "../../../secrets/manager/holders.ts";
import { servicesRouting } from "../../../sites/manager/routes/used-files.ts";
import { removeUnusedSources } from "../../../variables/manager/stored.ts";

/**
 * How many releases are retained per stack. The oldest are dropped, but failed deploys never evict the last good ones.
 */
const releasesMax = 10;
const goodReleasesMin = 3;

/** The releases that exceed the limit. `releases` is newest first. */
function surplusOf(releases: readonly Release[]): Release[] {
  const good = releases.filter(hasSucceeded).slice(0, goodReleasesMin);
  return releases.filter((release) => !good.includes(release)).slice(releasesMax - good.length);
}

/** Removes the releases that exceed the limit, and the secrets and configs that only they used. */
export function pruneReleases(tx: Transaction, stack: string): void {
  const dropped = surplusOf(releasesOf(tx, stack));
  for (const { id } of dropped) tx.remove("release", id);
  for (const { id, ...file } of dropped.flatMap(({ files }) => files)) {
    const table = file.table as FileTable;
    if (isLeftOver(tx, stack, table, id)) tx.remove(table, id);
  }
}

/** Removes all releases of a stack, which also aborts one in progress. */
export function removeHistory(tx: Transaction, stack: string): void {
  for (const release of storedReleasesOf(tx, stack)) removeRelease(tx, release);
  removeUnusedSources(tx, stack);
}

/** Throws NOT_FOUND, listing the available release numbers. */
export function findRelease(releases: readonly Release[], stack: string, number: number): Release {
  const found = releases.find((release) => release.number === number);
  if (found !== undefined) return found;
  const [newest] = releases;
  if (newest === undefined) throw noReleases(stack);
  const reason = number < newest.number ? "is no longer kept" : "does not exist";
  const numbers = releases.map((release) => release.number).toReversed();
  const message = `release ${number} of stack ${stack} ${reason}; the kept ones are ${numbers.join(", ")}`;
  throw new ClusterError("NOT_FOUND", message);
}

export function noReleases(stack: string): ClusterError {
  return new ClusterError(
    "NOT_FOUND",
    `stack ${stack} has no releases; \`skep deploy\` makes them`,
  );
}

/** Whether all objects of a stack have been removed, as by `docker stack rm`. */
export function isStackGone(view: StoreView, stack: string): boolean {
  return (["service", "network", "secret", "config"] as const).every((table) =>
    [...view.all(table)].every(({ spec }) => stackOfSpec(spec) !== stack),
  );
}

// Whether the current version of one of the stack's secrets or configs is unused: by releases, services, tasks, routes
// and the backup repository. Superseded versions are garbage-collected separately.
function isLeftOver(view: StoreView, stack: string, table: FileTable, id: string): boolean {
  const file = view.get(table, id);
  if (file === undefined || file.superseded || stackOfSpec(file.spec) !== stack) return false;
  if (isHeld(view, table, id)) return false;
  if (servicesThatNeed(view, [], (spec) => usesFile(spec, table, id)).length > 0) return false;
  const name = nameOf(file);
  if (servicesRouting(view, { kind: table, name }).length > 0) return false;
  try {
    if (table === "secret") checkNotForRepository(view, name);
    return true;
  } catch {
    return false;
  }
}
