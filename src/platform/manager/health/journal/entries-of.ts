import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import {
  type Entry,
  type Fact,
  type NodeChange,
  removalId,
} from "../../../../model/journal/entry.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { aboutVolume, hostOf } from "./about.ts";
import { releaseEntries } from "./release-entries.ts";
import { runEntries } from "./run-entries.ts";
import { failureEntries, writeEntries } from "./service-entries.ts";

/** Pure: what the journal says of one entry of Raft's log. `view` has its changes, and `atMs` is its time. */
export function* entriesOf(
  events: readonly StoreEvent[],
  view: StoreView,
  atMs: number,
): Generator<Entry> {
  for (const event of events) {
    if (event.table === "task") continue;
    const stamp = { id: `${view.index}/${event.object.id}`, atMs };
    const isGone = event.kind === "remove";
    if (event.table === "service") {
      const { object, previous } = event;
      yield* failureEntries(object, previous);
      if (!isReleasing(events, stackOfSpec((previous ?? object).spec)))
        yield* writeEntries(isGone ? undefined : object, previous, atMs);
    } else if (event.table === "node") {
      const node = hostnameOf(event.object);
      const facts = nodeFacts(isGone ? undefined : event.object, event.previous);
      const idOf = (at: number) => (isGone ? removalId(event.object.id) : `${stamp.id}/${at}`);
      yield* facts.map((fact, at) => ({ id: idOf(at), atMs, node, fact }));
    } else if (event.table === "release") {
      yield* releaseEntries(event.object, event.previous);
    } else if (event.table === "volume") {
      const ended = transferEnd(view, event.object, event.previous);
      if (ended) yield { ...stamp, ...ended };
    } else if (event.table === "cluster" && event.previous) {
      if (event.object.restoreIds[0] !== event.previous.restoreIds[0])
        yield { ...stamp, fact: { type: "swarm-restored" } };
    } else if (event.table === "expiry" && event.object.isEnding && !event.previous?.isEnding) {
      const { id: stack, at } = event.object;
      if (at && timestampMs(at) <= agreedNowMs(view, atMs))
        yield { ...stamp, stack, fact: { type: "stack-expired" } };
    }
  }
  yield* runEntries(events, view, atMs);
}

/** Pure: the releases and failures that the state remembers, also from before there was a journal. */
export function* rememberedEntries(view: StoreView): Generator<Entry> {
  for (const release of [...view.all("release")]) yield* releaseEntries(release);
  for (const service of [...view.all("service")]) yield* failureEntries(service);
}

// A release records each step together with the write of its service. A change by hand leaves the steps as they are.
function isReleasing(events: readonly StoreEvent[], stack: string): boolean {
  return events.some((event) => {
    if (event.table !== "release" || event.object.stack !== stack) return false;
    const before = event.previous?.steps;
    return event.object.steps.some(
      ({ begunAt, undoneAt }, at) =>
        !begunAt !== !before?.[at]?.begunAt || !undoneAt !== !before?.[at]?.undoneAt,
    );
  });
}

function nodeFacts(node: Node | undefined, before: Node | undefined): Fact[] {
  const fact = (change: NodeChange, detail = ""): Fact => ({ type: "node", change, detail });
  if (node === undefined) return [fact("removed")];
  // A node has no name until it has described itself.
  if (!node.description) return [];
  const election: Fact[] = node.managerStatus?.leader ? [{ type: "election" }] : [];
  if (!before?.description) return [fact("joined", node.role.toLowerCase()), ...election];
  const facts = before.managerStatus?.leader ? [] : election;
  const isDown = node.status?.state === "DOWN";
  if (isDown !== (before.status?.state === "DOWN"))
    facts.push(isDown ? fact("down", node.status?.message) : fact("back"));
  if (node.description.shuttingDown && !before.description.shuttingDown)
    facts.push(fact("shutting-down"));
  if (node.role !== before.role) facts.push(fact(node.role === "MANAGER" ? "promoted" : "demoted"));
  const version = node.description.engine?.engineVersion;
  if (version !== before.description.engine?.engineVersion) facts.push(fact("version", version));
  return facts;
}

function transferEnd(
  view: StoreView,
  volume: Volume,
  before: Volume | undefined,
): Omit<Entry, "id" | "atMs"> | undefined {
  if (!before?.transfer || before.transfer.id === volume.transfer?.id) return undefined;
  const { id, kind, copyId, toNodeId, snapshotId: backup } = before.transfer;
  const error = volume.failure?.transferId === id ? volume.failure.reason : undefined;
  // Otherwise it was no longer needed.
  if (error === undefined && volume.home?.copyId !== copyId) return undefined;
  return {
    ...aboutVolume(view, volume),
    node: hostOf(view, toNodeId),
    fact: { type: "transfer", kind, from: before.home?.hostname ?? "", backup, error },
  };
}
