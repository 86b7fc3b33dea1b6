import type { Node } from "../../../../gen/skep/Node.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { type Entry, type JournalEvent, type NodeChange, removalId } from "../../model/entry.ts";
import { releaseEntries } from "./release-entries.ts";
import { runEntries } from "./run-entries.ts";
import { failureEntries, serviceWriteEntries } from "./service-entries.ts";
import { backupEntries, fencingEntries, transferEntries } from "./volume-entries.ts";

/** Derives journal entries from one Raft log entry. `view` is the state after applying it, and `atMs` is its time. */
export function* journalEntriesOf(
  events: readonly StoreEvent[],
  view: StoreView,
  atMs: number,
): Generator<Entry> {
  for (const event of events) {
    if (event.table === "task") {
      if (event.kind === "update") yield* fencingEntries(view, event.object, event.previous, atMs);
      continue;
    }
    const stamp = { id: `${view.index}/${event.object.id}`, atMs };
    const isRemoved = event.kind === "remove";
    if (event.table === "service") {
      const { object, previous } = event;
      yield* failureEntries(object, previous);
      const release = writingRelease(events, stackOfSpec((previous ?? object).spec));
      // Other releases have entries of their own.
      if (release === undefined || release.isTransient)
        for (const entry of serviceWriteEntries(isRemoved ? undefined : object, previous, atMs))
          yield release?.origin ? { ...entry, user: release.origin.user } : entry;
    } else if (event.table === "node") {
      const node = hostnameOf(event.object);
      const changes = nodeChanges(isRemoved ? undefined : event.object, event.previous);
      const idOf = (index: number) =>
        isRemoved ? removalId(event.object.id) : `${stamp.id}/${index}`;
      yield* changes.map((fact, index) => ({ id: idOf(index), atMs, node, fact }));
    } else if (event.table === "release") {
      if (!event.object.isTransient) yield* releaseEntries(event.object, event.previous);
    } else if (event.table === "volume") {
      if (!event.previous) continue;
      yield* transferEntries(view, event.object, event.previous, stamp);
      yield* backupEntries(view, event.object, event.previous, stamp);
    } else if (event.table === "cluster" && event.previous) {
      // Each restore from a backup puts a new id first.
      if (event.object.restoreIds[0] !== event.previous.restoreIds[0])
        yield { ...stamp, fact: { type: "swarm-restored" } };
    } else if (event.table === "expiry" && event.object.isEnding && !event.previous?.isEnding) {
      const { id: stack, at } = event.object;
      // A stack that ends before its date was removed on request, and has not expired.
      if (at && timestampMs(at) <= agreedNowMs(view, atMs))
        yield { ...stamp, stack, fact: { type: "stack-expired" } };
    }
  }
  yield* runEntries(events, view, atMs);
}

/** Derives entries from the releases and failures in the store, which may predate the journal. */
export function* entriesFromState(view: StoreView): Generator<Entry> {
  for (const release of [...view.all("release")])
    if (!release.isTransient) yield* releaseEntries(release);
  for (const service of [...view.all("service")]) yield* failureEntries(service);
}

// The release (a deploy or rollback) that made this write. A release updates its step in the same transaction as the
// service, and a manual change does not.
function writingRelease(events: readonly StoreEvent[], stack: string): Release | undefined {
  for (const event of events) {
    if (event.table !== "release" || event.object.stack !== stack || event.kind === "remove")
      continue;
    const hasMoved = event.object.steps.some(({ begunAt, undoneAt }, index) => {
      const previous = event.previous?.steps[index];
      return (
        Boolean(begunAt) !== Boolean(previous?.begunAt) ||
        Boolean(undoneAt) !== Boolean(previous?.undoneAt)
      );
    });
    if (hasMoved) return event.object;
  }
  return undefined;
}

function nodeChanges(node: Node | undefined, before: Node | undefined): JournalEvent[] {
  const nodeEvent = (change: NodeChange, detail = ""): JournalEvent => ({
    type: "node",
    change,
    detail,
  });
  if (node === undefined) return [nodeEvent("removed")];
  // A node has no hostname until it has sent its description.
  if (!node.description) return [];
  const election: JournalEvent[] = node.managerStatus?.leader ? [{ type: "election" }] : [];
  if (!before?.description) return [nodeEvent("joined", node.role.toLowerCase()), ...election];
  const changes = before.managerStatus?.leader ? [] : election;
  const isDown = node.status?.state === "DOWN";
  if (isDown !== (before.status?.state === "DOWN"))
    changes.push(isDown ? nodeEvent("down", node.status?.message) : nodeEvent("back"));
  if (node.description.shuttingDown && !before.description.shuttingDown)
    changes.push(nodeEvent("shutting-down"));
  if (node.role !== before.role)
    changes.push(nodeEvent(node.role === "MANAGER" ? "promoted" : "demoted", isDown ? "down" : ""));
  const version = node.description.engine?.engineVersion;
  if (version !== before.description.engine?.engineVersion)
    changes.push(nodeEvent("version", version));
  return changes;
}
