import { isDeepStrictEqual } from "node:util";
import type { ObjectJson } from "../../api/wire/common.ts";
import type { ChangesJson, ClusterChangesJson } from "../../api/wire/console.ts";
import type { ClusterReading } from "./read-cluster.ts";

/** Pure: what a page that shows `before` needs in order to show `after`. Undefined if that is nothing. */
export function clusterChanges(
  before: ClusterReading,
  after: ClusterReading,
): ClusterChangesJson | undefined {
  const { daemon, problem } = after;
  const lists = {
    // The leader and a service's task counts change without a new version.
    nodes: changes(before.nodes, after.nodes, isDeepStrictEqual),
    services: changes(before.services, after.services, isDeepStrictEqual),
    tasks: changes(before.tasks, after.tasks, (a, b) => a.Version.Index === b.Version.Index),
  };
  const same =
    isDeepStrictEqual([daemon, problem], [before.daemon, before.problem]) &&
    Object.values(lists).every(({ changed, removed }) => changed.length + removed.length === 0);
  return same ? undefined : { daemon, problem, ...lists };
}

function changes<T extends ObjectJson>(
  before: readonly T[],
  after: readonly T[],
  isSame: (a: T, b: T) => boolean,
): ChangesJson<T> {
  const left = new Map(before.map((object) => [object.ID, object]));
  const changed: T[] = [];
  for (const object of after) {
    const old = left.get(object.ID);
    if (old === undefined || !isSame(old, object)) changed.push(object);
    left.delete(object.ID);
  }
  return { changed, removed: [...left.keys()] };
}
