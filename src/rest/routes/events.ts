import type { EventJson } from "../../api/wire/event.ts";
import { sleep } from "../../base/clock.ts";
import { setTimerAt } from "../../base/clock-steps.ts";
import { errorMessage } from "../../base/errors.ts";
import { timestampMs } from "../../model/time.ts";
import type { EventFeed, EventRange } from "../../platform/problems/model/journal-api.ts";
import type { LocalEvent } from "../backend.ts";
import { preferredType } from "../http/accept.ts";
import {
  anyValueOf,
  type Filters,
  filterList,
  matchesLabels,
  parseFilters,
} from "../http/filters.ts";
import { badRequest } from "../http/http-error.ts";
import { queryInteger, queryTimeMs } from "../http/query.ts";
import { type Reply, stream } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { mergeIterables } from "../streams.ts";
import { clusterEventJson, localEventJson, localEventKey } from "../translate/node/event.ts";

/** /events */
export const eventRoutes: readonly Route[] = [
  { method: "GET", pattern: "/events", handler: events },
];

const objectFilters = [
  "container",
  "image",
  "volume",
  "network",
  "daemon",
  "plugin",
  "service",
  "node",
  "secret",
  "config",
] as const;
const acceptedFilters = [...objectFilters, "type", "event", "label", "scope"];
/** RFC 7464: each JSON text follows a record separator. */
const jsonSequenceType = "application/json-seq";

async function events(request: RestRequest, context: RestContext): Promise<Reply> {
  const filters = parseFilters(request.query, acceptedFilters);
  const sinceMs = queryTimeMs(request.query, "since");
  const untilMs = queryTimeMs(request.query, "until");
  // This parameter is not part of Docker's API.
  const tail = queryInteger(request.query, "tail", 0);
  if (tail < 0) throw badRequest("tail must not be negative");
  const ending = new AbortController();
  if (untilMs !== undefined) {
    // If `until` is in the past, this manager may still have to apply the last changes.
    const endMs = Math.max(untilMs, context.clock.now() + 100);
    const timer = setTimerAt(context.clock, endMs, () => ending.abort());
    request.signal.addEventListener("abort", () => timer.cancel(), { once: true });
  }
  const signal = AbortSignal.any([request.signal, ending.signal]);
  const range = sinceMs === undefined ? undefined : { sinceMs, untilMs, tail };
  const offered = request.apiVersion >= 52 ? ["application/x-ndjson", jsonSequenceType] : [];
  const contentType = preferredType(request.headers["accept"], offered) ?? "application/json";
  const separator = contentType === jsonSequenceType ? "\x1e" : "";
  async function* lines(): AsyncGenerator<string, void, void> {
    try {
      for await (const event of allEvents(context, range, signal)) {
        if (request.signal.aborted) break;
        if (untilMs !== undefined && event.timeNano / 1e6 > untilMs) continue;
        if (matchesEvent(event, filters)) yield `${separator}${JSON.stringify(event)}\n`;
      }
    } finally {
      ending.abort();
    }
  }
  return stream(contentType, lines());
}

/** Replays the stored swarm and local events in time order, then streams new events until `signal` is aborted. */
async function* allEvents(
  context: RestContext,
  range: EventRange | undefined,
  signal: AbortSignal,
): AsyncGenerator<EventJson, void, void> {
  const { node, journal } = context.backend;
  const feed = range && journal?.()?.events(range, signal);
  const emittedKeys = new Set<string>();
  if (feed) {
    const local: LocalEvent[] = [];
    // With an aborted signal, this yields only the past events.
    for await (const event of node.events(range.sinceMs, AbortSignal.abort())) local.push(event);
    for await (const message of feed.past) {
      // Merge by time: first emit the local events that precede this swarm event.
      while (local[0] && local[0].atMs < timestampMs(message.time)) {
        emittedKeys.add(localEventKey(local[0]));
        yield* local.splice(0, 1).map(localEventJson);
      }
      yield clusterEventJson(message);
    }
  }
  async function* localEvents(): AsyncGenerator<EventJson, void, void> {
    for await (const event of node.events(range?.sinceMs, signal)) {
      if (!emittedKeys.has(localEventKey(event))) yield localEventJson(event);
    }
  }
  const sources = [localEvents()];
  if (node.swarmState().manager) sources.push(clusterEvents(context, feed?.live, signal));
  yield* mergeIterables(sources);
}

// A watch fails when this manager stops or the client reads too slowly. It is then resumed after the last event.
async function* clusterEvents(
  { backend, clock, log }: RestContext,
  initialLiveFeed: EventFeed["live"] | undefined,
  signal: AbortSignal,
): AsyncGenerator<EventJson, void, void> {
  let sinceMs = clock.now();
  let feed: Partial<EventFeed> | undefined = initialLiveFeed && { live: initialLiveFeed };
  for (;;) {
    try {
      for (const source of [feed?.past ?? [], feed?.live ?? backend.cluster.watch(signal)]) {
        for await (const message of source) {
          sinceMs = timestampMs(message.time) + 1;
          yield clusterEventJson(message);
        }
      }
      return;
    } catch (error) {
      log.debug({ err: errorMessage(error) }, "cluster watch broke");
    }
    await sleep(clock, 1000, signal).catch(() => {});
    if (signal.aborted) return;
    feed = backend.journal?.()?.events({ sinceMs }, signal);
  }
}

/** Whether an event passes `filters` (Docker API v1.50, /events). */
export function matchesEvent(event: EventJson, filters: Filters): boolean {
  const { ID: id, Attributes: attributes } = event.Actor;
  const oneOf = anyValueOf(filters);
  if (!oneOf("type", (type) => type === event.Type)) return false;
  if (!oneOf("scope", (scope) => scope === event.scope)) return false;
  const isAction = (action: string) =>
    action === event.Action || event.Action.startsWith(`${action}:`);
  if (!oneOf("event", isAction)) return false;
  if (!matchesLabels(attributes, filterList(filters, "label"))) return false;
  const name = attributes["name"] ?? "";
  // As in Docker, every object filter must match, regardless of the event's type: "service=web" also shows the
  // container web.1.
  const isObject = (start: string) => id.startsWith(start) || name.startsWith(start);
  const images = [id, event.Type === "image" ? name : (attributes["image"] ?? "")];
  const withoutTagOrDigest = (image: string) => image.replace(/(:[^:/@]+)?(@.*)?$/, "");
  const isImage = (value: string) =>
    images.some((image) => value === image || value === withoutTagOrDigest(image));
  return objectFilters.every((kind) => oneOf(kind, kind === "image" ? isImage : isObject));
}
