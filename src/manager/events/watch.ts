import { isDeepStrictEqual } from "node:util";
import { BoundedQueue } from "../../base/async/bounded-queue.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import { shownImageOf } from "../../model/images/followed-tag.ts";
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
 * Calls `onEvent` with each event from now on. Returns a function that unsubscribes. When this manager was so far
 * behind that it received the whole state as a snapshot, the differences become events, sorted by time. The first state
 * that it receives causes none. All other events have a key, and are the same on every manager.
 */
export function subscribeEvents(
  store: WatchedStore,
  clock: Pick<Clock, "now">,
  onEvent: (message: WatchMessage, key?: string) => void,
): () => void {
  const unsubscribe = store.subscribe((events, index, isRestored) => {
    if (isRestored) return;
    const { proposedAtMs, aheadMs } = store.stateMachine.lastTime;
    for (const [at, message] of [...describeEvents(events, proposedAtMs)].entries()) {
      const time = toTimestamp(timestampMs(message.time) - aheadMs);
      onEvent({ ...message, time }, eventKey(message, index, at));
    }
  });
  const endResets = store.onReset((before) => {
    if (before.index === 0) return;
    const messages = [...describeEvents(changesBetween(before, store.view()), clock.now())];
    messages.sort((a, b) => timestampMs(a.time) - timestampMs(b.time));
    for (const message of messages) onEvent(message);
  });
  return () => {
    unsubscribe();
    endResets();
  };
}

/** Tells an event from all others, and orders those of one time. A failure's is also the id of its entry in the journal. */
export function eventKey(
  { action, attributes }: WatchMessage,
  index: number,
  position = 0,
): string {
  if (action === "fail")
    return ["failure", attributes["task.id"], attributes["kills"]].filter(Boolean).join("/");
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
    const message = onlyRecordsFailures(event) ? undefined : describeEvent(event, nowMs);
    if (message !== undefined) yield message;
    if (event.table === "service" && event.kind !== "remove" && event.object.failures) {
      yield* failureEvents(event.object, event.previous);
    }
  }
}

/** Converts a change to an event of `docker events`; undefined for changes that it does not show. */
export function describeEvent(event: StoreEvent, nowMs: number): WatchMessage | undefined {
  if (!isShown(event)) return undefined;
  const before = event.previous;
  const wasPendingDelete = before !== undefined && isPendingDelete(before);
  if (wasPendingDelete) return undefined; // There was an event when the removal was requested.
  const isRemoval = event.kind === "update" && isPendingDelete(event.object);
  return {
    action: isRemoval ? "remove" : event.kind,
    object: event.table,
    id: event.object.id,
    attributes: attributesOf(event, isRemoval),
    time: toTimestamp(timeOf(event) || nowMs),
  };
}

const shownTables = ["node", "service", "network", "secret", "config"] as const;

type ShownEvent = Extract<StoreEvent, { table: (typeof shownTables)[number] }>;

function isShown(event: StoreEvent): event is ShownEvent {
  // The removal of an earlier version would look like that of its name.
  if ("superseded" in event.object && event.object.superseded) return false;
  return shownTables.some((table) => table === event.table);
}

// All managers use the time of the write, even if they apply it later. A removed object has no such time, but its entry has.
function timeOf(event: StoreEvent): number {
  return event.kind === "remove" ? 0 : timestampMs(event.object.meta?.updatedAt);
}

function attributesOf(event: ShownEvent, isRemoval: boolean): Record<string, string> {
  if (event.table === "node") {
    const name = event.object.description?.hostname ?? "";
    return { name, ...changesOf(event.previous, event.object, event.kind, nodeFacts) };
  }
  // The name of an object that is being removed was freed already.
  const named = isRemoval && event.previous !== undefined ? event.previous : event.object;
  const attributes = { name: named.spec?.annotations?.name ?? "" };
  if (event.table !== "service" || isRemoval) return attributes;
  return {
    ...attributes,
    ...changesOf(event.previous, event.object, event.kind, serviceFacts),
    ...autoscaleReason(event.previous, event.object),
  };
}

function autoscaleReason(before: Service | undefined, after: Service): Record<string, string> {
  const change = after.autoscale?.changes[0];
  if (change === undefined || isDeepStrictEqual(change, before?.autoscale?.changes[0])) return {};
  return { "autoscale.reason": change.reason };
}

function changesOf<T>(
  before: T | undefined,
  after: T,
  kind: StoreEvent["kind"],
  facts: (object: T) => Readonly<Record<string, string>>,
): Record<string, string> {
  if (kind !== "update" || before === undefined) return {};
  const [old, now] = [facts(before), facts(after)];
  const changes: Record<string, string> = {};
  for (const [key, value] of Object.entries(now)) {
    if (old[key] === value) continue;
    changes[`${key}.old`] = old[key] ?? "";
    changes[`${key}.new`] = value;
  }
  return changes;
}

function nodeFacts(node: Node): Record<string, string> {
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

function serviceFacts(service: Service): Record<string, string> {
  return {
    image: shownImageOf(service.spec?.task?.container),
    replicas: String(service.spec?.replicated?.replicas ?? ""),
    updatestate: updateStates[service.updateStatus?.state ?? "UPDATE_NONE"],
  };
}
