/** What has become of a request. All but the first are also fields of `RequestRow`. */
export type Outcome = "served" | "limited" | "refused" | "clientErrors" | "errors" | "unanswered";

/** A request that the proxy has drawn. `proxy/plans/request-log.ts` has the formats. */
export interface SeenRequest {
  /** It is the same while the request waits, and when it has ended. */
  readonly id: string;
  readonly routeKey: string;
  /** It stands for so many requests. */
  readonly weight: number;
  readonly client: string;
  /** A digest of the user agent. */
  readonly browser: string;
  /** Such as "GET /cart/*". It has only printable ASCII. */
  readonly path: string;
  readonly outcome: Outcome;
  /** How long it has waited for the head of a task's answer. Undefined if that says nothing of the route's present speed. */
  readonly latencyMs: number | undefined;
  /** When it ended or was seen waiting, by the host's clock. */
  readonly atMs: number;
}

/** An answer that has gone on for longer is a stream or a download, and its beginning is old news. */
const streamMs = 30_000;
const pathLengthMax = 140;
/** Of more waiting requests, only the oldest of each route are read. */
const waitingPerRouteMax = 500;

/** Pure: a line of the buffer; undefined for other text. */
export function readEnded(line: string): SeenRequest | undefined {
  const [id = "", status, ending = "", ...timers] = line.split(" ", 8);
  // A timer is -1 if its phase was not completed.
  const [receiveMs = 0, queueMs = 0, connectMs = 0, answerMs = 0, totalMs] = timers.map(Number);
  if (totalMs === undefined || Number.isNaN(receiveMs + queueMs + connectMs + answerMs + totalMs))
    return undefined;
  const isAnswered = answerMs >= 0;
  const outcome = outcomeOf(Number(status), ending, isAnswered);
  const tookMs = Math.max(0, totalMs - Math.max(0, receiveMs));
  const waitedMs = isAnswered ? Math.max(0, queueMs + connectMs + answerMs) : tookMs;
  const hasTask = queueMs >= 0 && !isOwnAnswer(ending);
  const isTimed = hasTask && status !== "101" && tookMs - waitedMs <= streamMs;
  return requestOf(id, outcome, isTimed ? waitedMs : undefined, tookMs);
}

/** Pure: the requests in the answer to `waitingCommand` that have waited for longer than their route's time. */
export function readWaiting(
  table: string,
  afterMs: ReadonlyMap<string, number>,
  nowMs: number,
): SeenRequest[] {
  const counts = new Map<string, number>();
  const requests: SeenRequest[] = [];
  for (const [, id = "", routeKey = "", startMs] of table.matchAll(/ key=(([^,\s]+),(\d+),\S+)/g)) {
    const [waitedMs, count] = [nowMs - Number(startMs), counts.get(routeKey) ?? 0];
    if (waitedMs <= (afterMs.get(routeKey) ?? waitedMs) || count >= waitingPerRouteMax) continue;
    counts.set(routeKey, count + 1);
    const request = requestOf(id, "unanswered", waitedMs, waitedMs);
    if (request !== undefined) requests.push(request);
  }
  return requests;
}

/** Pure: the requests in the answer to `unansweredCommand`. */
export function readUnanswered(table: string): SeenRequest[] {
  return [...table.matchAll(/ key=(\S+)/g)].flatMap(
    ([, id = ""]) => requestOf(id, "errors", undefined, 0) ?? [],
  );
}

function requestOf(
  id: string,
  outcome: Outcome,
  latencyMs: number | undefined,
  tookMs: number,
): SeenRequest | undefined {
  const [, routeKey = "", startMs, browser = "", weight, client = "", method, path] =
    /^([^,]+),(\d+),\d+(?::([\d-]{0,10}))?,(\d{1,6}),(?:::ffff:)?([\da-f.:]*),([!-+\--~]*),([\w-]*)$/.exec(
      id,
    ) ?? [];
  if (path === undefined) return undefined;
  const shown = `${method} ${shownPath(path)}`.slice(0, pathLengthMax);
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

/** `ending` says who has ended the request, and in which phase (HAProxy's configuration manual, section 8.5). */
function outcomeOf(status: number, ending: string, isAnswered: boolean): Outcome {
  if (isOwnAnswer(ending)) {
    if (status === 429) return "limited";
    return status >= 400 ? "refused" : "served";
  }
  if (!isAnswered) return /^c/i.test(ending) ? "unanswered" : "errors";
  if (status >= 500) return "errors";
  return status >= 400 ? "clientErrors" : "served";
}

function isOwnAnswer(ending: string): boolean {
  return ending === "LR" || ending === "PR";
}

/** Without its ids, the requests for one kind of page share a row, and a token in a link is not shown. */
function shownPath(base64: string): string {
  return Buffer.from(base64, "base64url")
    .toString("latin1")
    .replace(/[?#].*|;[^/]*/gs, "")
    .replace(/[^!-~]/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex").toUpperCase()}`)
    .replace(/[^/]+/g, (part) => (looksLikeId(part) ? "*" : part));
}

function looksLikeId(part: string): boolean {
  if (/^\d+$|.(@|%40)[a-z]/i.test(part)) return true;
  if (part.length < 8) return false;
  const plain = part.replace(/%[\da-f]{2}/gi, "");
  const countOf = (pattern: RegExp) => plain.match(pattern)?.length ?? 0;
  return countOf(/\d/g) >= 3 || (plain.length >= 16 && countOf(/[A-Z\d]/g) > 0.3 * plain.length);
}
