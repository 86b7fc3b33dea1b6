import { isDeepStrictEqual } from "node:util";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { invalidArgument } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Random } from "../../../../base/random.ts";
import type { FoundPath } from "../../../../gen/skep/FoundPath.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { PathQuestion } from "../../../../gen/skep/PathQuestion.ts";
import { restorePolicyIn } from "../../../../model/backups/backup-labels.ts";
import { hasStorageMounts } from "../../../../model/handover/storages.ts";
import {
  hasPath,
  pathKindOn,
  reportsHostPaths,
} from "../../../../model/host-paths/path-reports.ts";
import { limitPaths, watchedPaths } from "../../../../model/host-paths/pinning.ts";
import { hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Store } from "../../../../store/store.ts";

/** After this timeout, a client gets whatever responses have arrived. */
const responseTimeoutMs = 5_000;
const pollMs = 50;
/** Paths that a client asked about keep being queried for this long, so that the results are ready when it deploys. */
const retentionMs = 10 * 60_000;

export interface HostPathQueriesDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
  readonly random: Random;
}

/** Asks all nodes which bind mount sources exist on them. They respond through their node descriptions. */
export class HostPathQueries {
  readonly #deps: HostPathQueriesDeps;
  readonly #wakeSessions: () => void;
  #watched: string[] | undefined;
  #requested: string[] = [];
  #requestedAtMs = 0;
  /** Identifies the latest `find`. Nodes check again when it changes, and echo it in their results. */
  #round = "";

  constructor(deps: HostPathQueriesDeps, wakeSessions: () => void) {
    this.#deps = deps;
    this.#wakeSessions = wakeSessions;
  }

  /** The query to include in each session message; empty if there are no paths. */
  sessionFields(): { pathQuestion?: PathQuestion } {
    this.#watched ??= watchedPaths(this.#deps.store.view());
    const paths = [...new Set([...this.#watched, ...this.#recentlyRequested()])];
    return paths.length === 0 ? {} : { pathQuestion: { paths, round: this.#round } };
  }

  apply(events: readonly StoreEvent[]): void {
    if (!events.some(mayChangeWatchedPaths)) return;
    const before = this.#watched;
    this.#watched = watchedPaths(this.#deps.store.view());
    if (!isDeepStrictEqual(before, this.#watched)) this.#wakeSessions();
  }

  /** Makes all nodes check the paths now, and waits for their results. Throws INVALID_ARGUMENT. */
  async find(paths: readonly string[]): Promise<FoundPath[]> {
    const { store, clock, random } = this.#deps;
    const invalid = paths.find((path) => !path.startsWith("/") || path.includes("\0"));
    if (invalid !== undefined) {
      throw invalidArgument(`${JSON.stringify(invalid.slice(0, 200))} is no absolute path`);
    }
    if (paths.length === 0) return [];
    const startMs = clock.monotonic();
    this.#requested = limitPaths([...paths, ...this.#recentlyRequested()]);
    this.#requestedAtMs = startMs;
    this.#round = newId(random);
    this.#wakeSessions();
    const nodes = () => [...store.view().all("node")];
    const isAwaited = (node: Node) =>
      reportsHostPaths(node) && inventoryOf(node)?.hostPaths?.round !== this.#round;
    while (nodes().some(isAwaited) && clock.monotonic() - startMs < responseTimeoutMs)
      await sleep(clock, pollMs);
    return paths.map((path) => foundPath(nodes(), path));
  }

  #recentlyRequested(): string[] {
    return this.#deps.clock.monotonic() - this.#requestedAtMs < retentionMs ? this.#requested : [];
  }
}

function mayChangeWatchedPaths(event: StoreEvent): boolean {
  if (event.table === "service")
    return [event.object, event.previous].some((service) => hasStorageMounts(service?.spec?.task));
  if (event.table === "node")
    return !isDeepStrictEqual(devicesOf(event.object), devicesOf(event.previous));
  if (event.table === "volume")
    return !restorePolicyIn(event.object.labels) !== !restorePolicyIn(event.previous?.labels ?? {});
  return event.table === "release" && event.kind !== "update";
}

// Includes `isEmpty`, because a plain volume with data takes precedence over a same-named device on another node.
function devicesOf(node: Node | undefined): string[] {
  return (inventoryOf(node)?.copies ?? []).map(
    ({ name, storage, isEmpty }) => `${name} ${storage?.location ?? isEmpty}`,
  );
}

function foundPath(nodes: readonly Node[], path: string): FoundPath {
  return {
    path,
    hostnames: nodes
      .filter((node) => hasPath(node, path))
      .map(hostnameOf)
      .sort((a, b) => a.localeCompare(b)),
    localNodeIds: nodes.flatMap((node) => (pathKindOn(node, path) === "PATH_LOCAL" ? node.id : [])),
    isComplete: nodes.every((node) => pathKindOn(node, path) !== undefined),
  };
}
