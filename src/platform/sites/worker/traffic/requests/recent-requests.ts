import { deflateRawSync, inflateRawSync } from "node:zlib";
import { type Clock, sleep } from "../../../../../base/clock.ts";
import type { RouteRef } from "../../../../../gen/skep/RouteRef.ts";
import type { RouteTop } from "../../../../../gen/skep/RouteTop.ts";
import { emptyRow, RequestRows, rankedMax, routeKeyOf } from "../../../model/request-rows.ts";
import type { PathHistory, RouteTops } from "../path-history.ts";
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

/** A period, by how many seconds ago it begins and ends. */
export interface Range {
  readonly seconds: number;
  readonly endSeconds?: number | undefined;
}

/**
 * In-memory request statistics by client and path for the last hour on this node, in one-minute buckets. Each closed
 * bucket also goes to the history on disk.
 */
export class RecentRequests {
  readonly #clock: Clock;
  readonly #history: Pick<PathHistory, "add">;
  /** `RouteTops` as compressed JSON, which takes a tenth of the memory. */
  #closedBuckets: { startMs: number; endMs: number; packed: Uint8Array }[] = [];
  readonly #currentBucket = new Map<string, RequestRows>();
  #startMs = 0;
  #lastMs = 0;
  #growth = 0;

  constructor(clock: Clock, history: Pick<PathHistory, "add">) {
    this.#clock = clock;
    this.#history = history;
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
    const key = routeKeyOf(route);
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
    if (nowMs - this.#startMs >= minuteMs) this.closeBucket();
  }

  closeBucket(): void {
    if (this.#currentBucket.size === 0) return;
    this.#trim(rowsPerRanking.closedBucket);
    const tops = this.#tops();
    // The copy frees zlib's larger buffer.
    const packed = new Uint8Array(deflateRawSync(JSON.stringify(tops), { level: 1 }));
    this.#closedBuckets.push({ startMs: this.#startMs, endMs: this.#lastMs, packed });
    this.#history.add(
      Math.floor(this.#clock.now() - this.#clock.monotonic() + this.#startMs),
      tops,
    );
    this.#currentBucket.clear();
  }

  /** Ranks the routes' requests from all buckets that overlap the range, plus the `waiting` requests. */
  async top(
    routes: readonly RouteRef[],
    range: Range,
    waiting: readonly SampledRequest[],
  ): Promise<RouteTop> {
    const routeKeys = new Set(routes.map(routeKeyOf));
    const sum = new RequestRows();
    sum.merge(this.unsaved(routes, range, waiting));
    for (const { packed } of this.#closedBuckets.filter((bucket) =>
      this.#overlaps(bucket, range),
    )) {
      await sleep(this.#clock, 0); // Yield to the event loop.
      const tops: RouteTops = JSON.parse(inflateRawSync(packed).toString());
      for (const [key, top] of tops) if (routeKeys.has(key)) sum.merge(top);
      if (sum.size > growthMax) sum.trim(rowsPerRanking.merged);
    }
    return sum.trim(rankedMax).top();
  }

  /** The part of `top` that the history lacks. */
  unsaved(routes: readonly RouteRef[], range: Range, waiting: readonly SampledRequest[]): RouteTop {
    const sum = new RequestRows();
    for (const request of waiting) addRequest(sum, request);
    if (!this.#overlaps({ startMs: this.#startMs, endMs: this.#lastMs }, range)) return sum.top();
    for (const key of new Set(routes.map(routeKeyOf))) {
      const rows = this.#currentBucket.get(key);
      if (rows) sum.merge(rows.top());
    }
    return sum.top();
  }

  #overlaps(bucket: { startMs: number; endMs: number }, { seconds, endSeconds = 0 }: Range) {
    const nowMs = this.#clock.monotonic();
    return bucket.endMs >= nowMs - 1_000 * seconds && bucket.startMs <= nowMs - 1_000 * endSeconds;
  }

  #tops(): RouteTops {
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
