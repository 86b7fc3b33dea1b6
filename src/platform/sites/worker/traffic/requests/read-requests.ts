/** The result of a request. All values except "served" are also fields of `RequestRow`. */
export type Outcome = "served" | "limited" | "refused" | "clientErrors" | "errors" | "unanswered";

/** A request that the proxy has sampled. The formats are defined in `proxy/plans/request-log.ts`. */
export interface SampledRequest {
  /** Stays the same from when the request is in flight until it is logged. */
  readonly id: string;
  readonly routeKey: string;
  /** The number of requests that this sample represents. */
  readonly weight: number;
  readonly client: string;
  /** A digest of the user agent. */
  readonly browser: string;
  /** Such as "GET /cart/*". It has only printable ASCII. */
  readonly path: string;
  readonly outcome: Outcome;
  /** The time to the task's response headers. Undefined if it does not reflect the route's current latency. */
  readonly latencyMs: number | undefined;
  /** When it ended or was seen waiting, by the host's clock. */
  readonly atMs: number;
}

/** A response that lasts longer is a stream or download, whose latency is stale by the time it is logged. */
const streamMs = 30_000;
const pathLengthMax = 140;
/** Per route, only this many of the oldest waiting requests are read. */
const waitingPerRouteMax = 500;

/** Parses a finished request from the ring buffer; undefined for any other line. */
export function readEnded(line: string): SampledRequest | undefined {
  const [id = "", status, terminationState = "", ...timers] = line.split(" ", 8);
  // A timer is -1 if its phase was not completed.
  const [receiveMs = 0, queueMs = 0, connectMs = 0, responseMs = 0, totalMs] = timers.map(Number);
  if (totalMs === undefined || Number.isNaN(receiveMs + queueMs + connectMs + responseMs + totalMs))
    return undefined;
  const hasResponse = responseMs >= 0;
  const outcome = outcomeOf(Number(status), terminationState, hasResponse);
  const tookMs = Math.max(0, totalMs - Math.max(0, receiveMs));
  const waitedMs = hasResponse ? Math.max(0, queueMs + connectMs + responseMs) : tookMs;
  const hasTask = queueMs >= 0 && !isProxyResponse(terminationState);
  const isStream = status === "101" || tookMs - waitedMs > streamMs; // 101 is an upgrade, as to a websocket.
  const isTimed = hasTask && !isStream;
  return requestOf(id, outcome, isTimed ? waitedMs : undefined, tookMs);
}

/**
 * Parses the response to `waitingCommand`. Returns the requests that have waited longer than their route's `afterMs`.
 */
export function readWaiting(
  table: string,
  afterMs: ReadonlyMap<string, number>,
  nowMs: number,
): SampledRequest[] {
  const counts = new Map<string, number>();
  const requests: SampledRequest[] = [];
  for (const [, id = "", routeKey = "", startMs] of table.matchAll(/ key=(([^,\s]+),(\d+),\S+)/g)) {
    const waitedMs = nowMs - Number(startMs);
    const thresholdMs = afterMs.get(routeKey);
    if (thresholdMs === undefined || waitedMs <= thresholdMs) continue;
    const count = counts.get(routeKey) ?? 0;
    if (count >= waitingPerRouteMax) continue;
    counts.set(routeKey, count + 1);
    const request = requestOf(id, "unanswered", waitedMs, waitedMs);
    if (request !== undefined) requests.push(request);
  }
  return requests;
}

/** Parses the response to `unansweredCommand`. */
export function readUnanswered(table: string): SampledRequest[] {
  return [...table.matchAll(/ key=(\S+)/g)].flatMap(
    ([, id = ""]) => requestOf(id, "errors", undefined, 0) ?? [],
  );
}

function requestOf(
  id: string,
  outcome: Outcome,
  latencyMs: number | undefined,
  tookMs: number,
): SampledRequest | undefined {
  // ROUTE_KEY,START_MS,RANDOM:BROWSER,WEIGHT,CLIENT,METHOD,BASE64_PATH
  const [, routeKey = "", startMs, browser = "", weight, client = "", method, path] =
    /^([^,]+),(\d+),\d+(?::([\d-]{0,10}))?,(\d{1,6}),(?:::ffff:)?([\da-f.:]*),([!-+\--~]*),([\w-]*)$/.exec(
      id,
    ) ?? [];
  if (path === undefined) return undefined;
  const shown = `${method} ${redactPath(path)}`.slice(0, pathLengthMax);
  const atMs = Number(startMs) + tookMs;
  return {
    id,
    routeKey,
    weight: Number(weight),
    client,
    browser,
    path: shown,
    outcome,
    latencyMs,
    atMs,
  };
}

/** `terminationState` says who ended the request, and in which phase (HAProxy configuration manual, section 8.5). */
function outcomeOf(status: number, terminationState: string, hasResponse: boolean): Outcome {
  if (isProxyResponse(terminationState)) {
    if (status === 429) return "limited";
    return status >= 400 ? "refused" : "served";
  }
  const wasEndedByClient = /^c/i.test(terminationState);
  if (!hasResponse) return wasEndedByClient ? "unanswered" : "errors";
  if (status >= 500) return "errors";
  return status >= 400 ? "clientErrors" : "served";
}

/** Whether HAProxy answered the request locally ("LR") or denied it ("PR"), without contacting a task. */
function isProxyResponse(terminationState: string): boolean {
  return terminationState === "LR" || terminationState === "PR";
}

/** Masks ids, so that requests for the same kind of page share a row, and tokens in links stay hidden. */
function redactPath(base64: string): string {
  return Buffer.from(base64, "base64url")
    .toString("latin1")
    .replace(/[?#].*|;[^/]*/gs, "")
    .replace(/[^!-~]/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex").toUpperCase()}`)
    .replace(/[^/]+/g, (part) => (looksLikeId(part) ? "*" : part));
}

/** Matches numbers, email addresses, long segments with many digits or capitals, and very long words. */
function looksLikeId(part: string): boolean {
  if (/^\d+$|.(@|%40)[a-z]|[a-z\d]{28}/i.test(part)) return true;
  if (part.length < 8) return false;
  const plain = part.replace(/%[\da-f]{2}/gi, "");
  const countOf = (pattern: RegExp) => plain.match(pattern)?.length ?? 0;
  return countOf(/\d/g) >= 3 || (plain.length >= 16 && countOf(/[A-Z\d]/g) > 0.3 * plain.length);
}
