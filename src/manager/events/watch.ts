import { isDeepStrictEqual } from "node:util";
import { BoundedQueue } from "../../base/async/bounded-queue.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import { shownImageOf } from "../../model/images/followed-tag.ts";
import { nameOf } from "../../model/object-name.ts";
import { shownUpdateState } from "../../model/reasons.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { timestampMs, toTimestamp } from "../../model/time.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { isPendingDelete } from "../common/resolve.ts";
import { changesBetween } from "./changes-between.ts";
import { failureEvents, onlyRecordsFailures } from "./failure-events.ts";

const messagesMax = 10_000;

/** The part of the store that events come from. */
export type WatchedStore = Pick<Store, "subscribe" | "onReset" | "view" | "stateMachine">;

/**
 * Calls `onEvent` for each future event, and returns an unsubscribe function. Events have a key that is the same on
 * every manager. The exception is a manager that catches up through a snapshot: it emits keyless events for the
 * differences, sorted by time, and none for its initial snapshot.
 */
export function subscribeEvents(
  store: WatchedStore,
  clock: Pick<Clock, "now">,
  onEvent: (message: WatchMessage, key?: string) => void,
): () => void {
  const unsubscribe = store.subscribe((events, index, isRestored) => {
    if (isRestored) return;
    // `aheadMs` is how far the cluster clock was ahead of real time. Events show real time.
    const { proposedAtMs, aheadMs } = store.stateMachine.lastTime;
    for (const [position, message] of [...describeEvents(events, proposedAtMs)].entries()) {
      const time = toTimestamp(timestampMs(message.time) - aheadMs);
      onEvent({ ...message, time }, eventKey(message, index, position));
    }
  });
  const unsubscribeResets = store.onReset((before) => {
    if (before.index === 0) return;
    const messages = [...describeEvents(changesBetween(before, store.view()), clock.now())];
    messages.sort((a, b) => timestampMs(a.time) - timestampMs(b.time));
    for (const message of messages) onEvent(message);
  });
  return () => {
    unsubscribe();
    unsubscribeResets();
  };
}

/** A unique key that also orders simultaneous events. A failure event's key doubles as its journal entry id. */
export function eventKey(
  { action, attributes }: WatchMessage,
  index: number,
  position = 0,
): string {
  if (action === "fail")
    return ["failure", attributes["task.id"], attributes["kills"]].filter(Boolean).join("/");
  // The Raft index and the event's position in that entry, zero-padded so that keys sort as strings.
  return index.toString(36).padStart(8, "0") + position.toString(36).padStart(2, "0");
}

/**
 * Returns all events from this call until `signal` is aborted. This works on any manager, because all managers see the
 * same changes. Throws RESOURCE_EXHAUSTED when the reader is 10,000 events behind.
 */
export function watchStore(
  store: WatchedStore,
  clock: Pick<Clock, "now">,
  signal: AbortSignal,
  isKnown: (key: string) => boolean = () => false,
): AsyncGenerator<WatchMessage, void, void> {
  const queue = new BoundedQueue<[WatchMessage, string]>({
    itemsMax: messagesMax,
    onFull: "refuse",
  });
  const unsubscribe = subscribeEvents(store, clock, (message, key = "") => {
    if (!queue.push([message, key])) end();
  });
  const end = (): void => {
    queue.close();
    unsubscribe();
    signal.removeEventListener("abort", end);
  };
  signal.addEventListener("abort", end);
  if (signal.aborted) end();
  async function* read(): AsyncGenerator<WatchMessage, void, void> {
    try {
      for await (const [message, key] of queue) if (!isKnown(key)) yield message;
      if (signal.aborted) return;
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        "the reader is too slow for the events; start it again",
      );
    } finally {
      end();
    }
  }
  return read();
}

function* describeEvents(events: Iterable<StoreEvent>, nowMs: number): Generator<WatchMessage> {
  for (const event of events) {
    const isBookkeeping =
      onlyRecordsFailures(event) || onlyRecordsOutcome(event) || onlyRecordsCheckpoint(event);
    const message = isBookkeeping ? undefined : describeEvent(event, nowMs);
    if (message !== undefined) yield message;
    if (event.table === "service" && event.kind !== "remove" && event.object.failures) {
      yield* failureEvents(event.object, event.previous);
    }
  }
}

function onlyRecordsCheckpoint(event: StoreEvent): boolean {
  if (event.table !== "node" || !event.previous) return false;
  const { object, previous } = event;
  const unrecorded = { meta: null, history: null };
  return (
    object.history?.checkpoint !== previous.history?.checkpoint &&
    isDeepStrictEqual({ ...object, ...unrecorded }, { ...previous, ...unrecorded })
  );
}

/** Whether the change only records the outcome of a rollout or a run, which Docker's clients cannot see. */
function onlyRecordsOutcome(event: StoreEvent): boolean {
  if (event.table !== "service" || !event.previous) return false;
  const { object, previous } = event;
  const visibleFields = ({ spec, specVersion, updateStatus, stopped, jobStatus }: Service) => [
    jobStatus,
    spec,
    specVersion,
    updateStatus,
    stopped,
  ];
  const records = ({ revisionHistory, runs }: Service) => [revisionHistory, runs];
  return (
    !isDeepStrictEqual(records(object), records(previous)) &&
    isDeepStrictEqual(visibleFields(object), visibleFields(previous))
  );
}

/** Converts a change to an event of `docker events`; undefined for changes that it does not show. */
export function describeEvent(event: StoreEvent, nowMs: number): WatchMessage | undefined {
  if (!isShown(event)) return undefined;
  const before = event.previous;
  const wasPendingDelete = before !== undefined && isPendingDelete(before);
  if (wasPendingDelete) return undefined; // There was an event when the removal was requested.
  const isRemoval = event.kind === "update" && isPendingDelete(event.object);
  const stack = event.table === "node" ? "" : stackOfSpec(event.object.spec);
  return {
    action: isRemoval ? "remove" : event.kind,
    object: event.table,
    id: event.object.id,
    attributes: attributesOf(event, isRemoval),
    time: toTimestamp(timeOf(event) || nowMs),
    ...(stack && { stack }),
  };
}

const shownTables = ["node", "service", "network", "secret", "config"] as const;

type ShownEvent = Extract<StoreEvent, { table: (typeof shownTables)[number] }>;

function isShown(event: StoreEvent): event is ShownEvent {
  // Hide superseded secret and config versions: their removal would look as if the current one had been removed.
  if ("superseded" in event.object && event.object.superseded) return false;
  return shownTables.some((table) => table === event.table);
}

// Use the write time, which is the same on all managers. Removals have none, so the caller uses the Raft entry's time.
function timeOf(event: StoreEvent): number {
  return event.kind === "remove" ? 0 : timestampMs(event.object.meta?.updatedAt);
}

function attributesOf(event: ShownEvent, isRemoval: boolean): Record<string, string> {
  if (event.table === "node") {
    const name = event.object.description?.hostname ?? "";
    return { name, ...changesOf(event.previous, event.object, event.kind, nodeAttributes) };
  }
  // An object pending deletion has already been renamed, so take the name from its previous version.
  const named = isRemoval && event.previous !== undefined ? event.previous : event.object;
  const attributes = { name: nameOf(named) };
  if (event.table !== "service" || isRemoval) return attributes;
  return {
    ...attributes,
    ...changesOf(event.previous, event.object, event.kind, serviceAttributes),
    ...autoscaleReason(event.previous, event.object),
  };
}

function autoscaleReason(before: Service | undefined, after: Service): Record<string, string> {
  // The newest change comes first.
  const change = after.autoscale?.changes[0];
  if (change === undefined || isDeepStrictEqual(change, before?.autoscale?.changes[0])) return {};
  return { "autoscale.reason": change.reason };
}

function changesOf<T>(
  before: T | undefined,
  after: T,
  kind: StoreEvent["kind"],
  trackedAttributes: (object: T) => Readonly<Record<string, string>>,
): Record<string, string> {
  if (kind !== "update" || before === undefined) return {};
  const [old, now] = [trackedAttributes(before), trackedAttributes(after)];
  const changes: Record<string, string> = {};
  for (const [key, value] of Object.entries(now)) {
    if (old[key] === value) continue;
    changes[`${key}.old`] = old[key] ?? "";
    changes[`${key}.new`] = value;
  }
  return changes;
}

function nodeAttributes(node: Node): Record<string, string> {
  const state = node.status?.state === "READY_NODE" ? "ready" : (node.status?.state ?? "UNKNOWN");
  return {
    state: state.toLowerCase(),
    availability: (node.spec?.availability ?? "ACTIVE").toLowerCase(),
    role: (node.spec?.desiredRole ?? "WORKER").toLowerCase(),
    leader: String(node.managerStatus?.leader ?? false),
    reachability: (node.managerStatus?.reachability ?? "").toLowerCase(),
  };
}

const updateStates = {
  UPDATE_NONE: "",
  UPDATING: "updating",
  UPDATE_PAUSED: "paused",
  UPDATE_COMPLETED: "completed",
  ROLLBACK_STARTED: "rollback_started",
  ROLLBACK_PAUSED: "rollback_paused",
  ROLLBACK_COMPLETED: "rollback_completed",
} as const;

function serviceAttributes(service: Service): Record<string, string> {
  return {
    image: shownImageOf(service.spec?.task?.container),
    replicas: String(service.spec?.replicated?.replicas ?? ""),
    updatestate: updateStates[shownUpdateState(service)],
  };
}
