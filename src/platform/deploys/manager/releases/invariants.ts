import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { assert } from "../../../../base/assert.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { heldPathsOf } from "../../../../model/handover/fencing.ts";
import { hasSucceeded, isReleaseInProgress, releasesOf } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { otherServicesInStack, pathsToKeep } from "../../../storage/manager/handover/take-over.ts";
import type { TargetSpecs } from "../../../storage/manager/handover/target-specs.ts";

// These assertions run before a transaction is committed. If one fails, nothing is written: a request gets an error, and
// the leader's loop logs it and goes on with the other stacks.

/** Invariants of every stored release (a deploy or rollback with one step per service). */
export function assertRelease(view: StoreView, release: Release): void {
  const { id, stack, number, state, steps, failure, endedAt } = release;
  const check = (condition: boolean, rule: string) => assert(condition, `release ${id}: ${rule}`);
  const others = releasesOf(view, stack).filter((candidate) => candidate.id !== id);
  check(
    others.every((other) => other.number < number && !isReleaseInProgress(other)),
    "only the newest release of a stack changes",
  );
  check(new Set(steps.map(({ name }) => name)).size === steps.length, "a service has one step");
  check(
    isReleaseInProgress(release) === (endedAt === null),
    "it has an end unless it is under way",
  );
  const goesBack = state === "RELEASE_UNDOING" || state === "RELEASE_FAILED";
  check(goesBack === (failure !== null), "it goes back exactly if it has failed");
  check(goesBack || steps.every(({ undoneAt }) => !undoneAt), "only a failure undoes a step");
  const begun = steps
    .filter(({ action }) => action !== "STEP_KEEP")
    .map(({ begunAt }) => begunAt !== null);
  const firstPending = begun.indexOf(false);
  check(firstPending < 0 || !begun.includes(true, firstPending), "steps begin in their order");
  check(!hasSucceeded(release) || firstPending < 0, "it succeeds only after all steps");
  check(
    state !== "RELEASE_FAILED" ||
      release.isTransient ||
      steps.every(({ begunAt, undoneAt }) => !begunAt || undoneAt),
    "after a failure, each step that has begun is undone",
  );
}

/**
 * Asserted by tests and simulations after each transaction. A finished release may still be annotated, for example with
 * a log.
 */
export function assertReleaseChange(view: StoreView, after: Release, before?: Release): void {
  const gained = countTransitions(after) - countTransitions(before ?? after);
  assert(gained >= 0, `release ${after.id}: no move is forgotten`);
  if (before && !isReleaseInProgress(before))
    assert(gained === 0 && before.state === after.state, `release ${after.id}: its end is final`);
  else assertRelease(view, after);
}

/** Guarantees termination: every move must make progress, and the number of possible transitions is finite. */
export function assertProgress(before: Release, after: Release): void {
  assert(
    countTransitions(after) > countTransitions(before),
    `release ${after.id}: each move gets further`,
  );
}

/** A service may only start writing a path once every service that loses the path in this release has given it up. */
export function assertHandedOver(
  view: StoreView,
  destination: Pick<Service, "id" | "spec">,
  paths: readonly string[],
  goals: TargetSpecs,
): void {
  if (paths.length === 0) return;
  for (const other of otherServicesInStack(view, destination).filter(({ id }) => goals.has(id))) {
    const [held, retained] = [heldPathsOf(other), pathsToKeep(view, other, goals)];
    const path = paths.find(
      (candidate) => overlapsAny(candidate, held) && !overlapsAny(candidate, retained),
    );
    assert(path === undefined, `service ${other.id} yields ${path} before another one takes it`);
  }
}

function countTransitions({ steps, failure, endedAt }: Release): number {
  const times = steps.flatMap(({ begunAt, undoneAt }) => [begunAt, undoneAt]);
  return [failure, endedAt, ...times].filter(Boolean).length;
}
