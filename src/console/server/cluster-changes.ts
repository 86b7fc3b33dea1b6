import { isDeepStrictEqual } from "node:util";
import type { ObjectJson } from "../../api/wire/common.ts";
import type { ChangesJson, ClusterChangesJson } from "../../api/wire/console.ts";
import type { ClusterSnapshot } from "./read-cluster.ts";

/** The delta between two cluster snapshots, to send to the browser. Undefined if nothing changed. */
export function clusterChanges(
  before: ClusterSnapshot,
  after: ClusterSnapshot,
): ClusterChangesJson | undefined {
  const { daemon, problem } = after;
  const lists = {
    // Compare deeply, because leadership and task counts change without a version bump.
    nodes: diffObjects(before.nodes, after.nodes, isDeepStrictEqual),
    services: diffObjects(before.services, after.services, isDeepStrictEqual),
    tasks: diffObjects(before.tasks, after.tasks, (a, b) => a.Version.Index === b.Version.Index),
  };
  const same =
    isDeepStrictEqual([daemon, problem], [before.daemon, before.problem]) &&
    Object.values(lists).every(({ changed, removed }) => changed.length + removed.length === 0);
  return same ? undefined : { daemon, problem, ...lists };
}

function diffObjects<T extends ObjectJson>(
  before: readonly T[],
  after: readonly T[],
  isSame: (a: T, b: T) => boolean,
): ChangesJson<T> {
  const unmatched = new Map(before.map((object) => [object.ID, object]));
  const changed: T[] = [];
  for (const object of after) {
    const old = unmatched.get(object.ID);
    if (old === undefined || !isSame(old, object)) changed.push(object);
    unmatched.delete(object.ID);
  }
  return { changed, removed: [...unmatched.keys()] };
}
