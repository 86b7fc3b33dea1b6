import { deflateRawSync, inflateRawSync } from "node:zlib";
import { type Clock, sleep } from "../../../../../base/clock.ts";
import type { RouteRef } from "../../../../../gen/skep/RouteRef.ts";
import type { RouteTop } from "../../../../../gen/skep/RouteTop.ts";
import { emptyRow, RequestRows, rankedMax } from "../../../model/request-rows.ts";
import type { SampledRequest } from "./read-requests.ts";

const minuteMs = 60_000;
const hourMs = 3_600_000;
/** After this many new rows, the tables are trimmed to the top entries of each ranking. */
const growthMax = 4_000;
/** The total row limit for all routes after a trim. Each route always keeps the first row of each ranking. */
const retainedRowsMax = 2_000;
/** Rows retained per ranking. More than are finally shown, since a row may still rise when further counts are added. */
const rowsPerRanking = {
  openBucket: 4 * rankedMax,
  closedBucket: 2 * rankedMax,
  merged: 8 * rankedMax,
};

type Tops = [route: string, top: RouteTop][];

/** In-memory request statistics by client and path for the last hour on this node, in one-minute buckets. */
export class RecentRequests {
  readonly #clock: Clock;
  /** `Tops` as compressed JSON, which takes a tenth of the memory. */
  #closedBuckets: { readonly endMs: number; readonly packed: Uint8Array }[] = [];
  readonly #currentBucket = new Map<string, RequestRows>();
  #startMs = 0;
  #lastMs = 0;
  #growth = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of rows in the current bucket, and the compressed size of the earlier ones. */
  get size(): { rows: number; bytes: number } {
    return {
      rows: [...this.#currentBucket.values()].reduce((sum, { size }) => sum + size, 0),
      bytes: this.#closedBuckets.reduce((sum, { packed }) => sum + packed.length, 0),
    };
  }

  add(route: RouteRef, request: SampledRequest): void {
    this.#lastMs = this.#clock.monotonic();
    if (this.#currentBucket.size === 0) this.#startMs = this.#lastMs;
    const key = keyOf(route);
    const rows = this.#currentBucket.get(key) ?? new RequestRows();
    this.#currentBucket.set(key, rows);
    this.#growth -= rows.size;
    addRequest(rows, request);
    this.#growth += rows.size;
    if (this.#growth > growthMax) this.#trim(rowsPerRanking.openBucket);
  }

  /** Closes the current bucket when it is due, and drops expired ones. Must be called every few seconds. */
  rotate(): void {
    const nowMs = this.#clock.monotonic();
    while (nowMs - (this.#closedBuckets[0]?.endMs ?? nowMs) > hourMs) this.#closedBuckets.shift();
    if (this.#currentBucket.size === 0 || nowMs - this.#startMs < minuteMs) return;
    this.#trim(rowsPerRanking.closedBucket);
    // The copy frees zlib's larger buffer.
    const packed = new Uint8Array(deflateRawSync(JSON.stringify(this.#tops()), { level: 1 }));
    this.#closedBuckets.push({ endMs: this.#lastMs, packed });
    this.#currentBucket.clear();
  }

  /** Ranks the routes' requests from all buckets that overlap the last `seconds`, plus the `waiting` requests. */
  async top(
    routes: readonly RouteRef[],
    seconds: number,
    waiting: readonly SampledRequest[],
  ): Promise<RouteTop> {
    const fromMs = this.#clock.monotonic() - 1_000 * seconds;
    const routeKeys = new Set(routes.map(keyOf));
    const sum = new RequestRows();
    const merge = (tops: Tops): void => {
      for (const [key, top] of tops) if (routeKeys.has(key)) sum.merge(top);
      if (sum.size > growthMax) sum.trim(rowsPerRanking.merged);
    };
    for (const request of waiting) addRequest(sum, request);
    if (this.#lastMs >= fromMs) merge(this.#tops());
    for (const { packed } of this.#closedBuckets.filter(({ endMs }) => endMs >= fromMs)) {
      await sleep(this.#clock, 0); // Yield to the event loop.
      merge(JSON.parse(inflateRawSync(packed).toString()));
    }
    return sum.trim(rankedMax).top();
  }

  #tops(): Tops {
    return [...this.#currentBucket].map(([key, rows]) => [key, rows.top()]);
  }

  /** Trims the routes with the most rows first, so that a flood on one route does not evict the others. */
  #trim(countMax: number): void {
    this.#growth = 0;
    for (let count = countMax; count >= 1; count = Math.floor(count / 2)) {
      for (const rows of this.#currentBucket.values()) rows.trim(count);
      if (this.size.rows <= retainedRowsMax) return;
    }
  }
}

/** Includes the service id, so that a service that takes over a route cannot see the previous service's clients. */
function keyOf({ serviceId, route }: RouteRef): string {
  return `${serviceId} ${route}`;
}

function addRequest(
  rows: RequestRows,
  { client, path, weight, outcome, latencyMs }: SampledRequest,
): void {
  const row = emptyRow("");
  row.requests = weight;
  if (outcome !== "served") row[outcome] = weight;
  if (latencyMs !== undefined) {
    row.timed = weight;
    row.sumMs = weight * latencyMs;
    row.maxMs = latencyMs;
  }
  rows.add(client, path, row);
}
