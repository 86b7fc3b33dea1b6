import { deflateRawSync, inflateRawSync } from "node:zlib";
import { type Clock, sleep } from "../../../../base/clock.ts";
import type { RouteRef } from "../../../../gen/skep/RouteRef.ts";
import type { RouteTop } from "../../../../gen/skep/RouteTop.ts";
import { emptyRow, RequestRows, rankedMax } from "../../../../model/routes/request-rows.ts";
import type { SeenRequest } from "./read-requests.ts";

const minuteMs = 60_000;
const hourMs = 3_600_000;
/** When a table has gained so many rows, only those near the top of a ranking stay. */
const growthMax = 4_000;
/** All routes together then keep so many rows, and also at the end of a minute; but each keeps the first of each ranking. */
const keptRowsMax = 2_000;

type Tops = [route: string, top: RouteTop][];

/** The clients and paths of the last hour on this node, by the minute. Only memory has them. */
export class RecentRequests {
  readonly #clock: Clock;
  /** `Tops` as compressed JSON, which takes a tenth of the memory. */
  #past: { readonly endMs: number; readonly packed: Uint8Array }[] = [];
  readonly #present = new Map<string, RequestRows>();
  #startMs = 0;
  #lastMs = 0;
  #growth = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The rows of the present minute, and the bytes of earlier ones. */
  get size(): { rows: number; bytes: number } {
    return {
      rows: [...this.#present.values()].reduce((sum, { size }) => sum + size, 0),
      bytes: this.#past.reduce((sum, { packed }) => sum + packed.length, 0),
    };
  }

  add(route: RouteRef, request: SeenRequest): void {
    this.#lastMs = this.#clock.monotonic();
    if (this.#present.size === 0) this.#startMs = this.#lastMs;
    const key = keyOf(route);
    const rows = this.#present.get(key) ?? new RequestRows();
    this.#present.set(key, rows);
    this.#growth -= rows.size;
    addRequest(rows, request);
    this.#growth += rows.size;
    if (this.#growth > growthMax) this.#trim(4 * rankedMax);
  }

  /** Must be called every few seconds. */
  age(): void {
    const nowMs = this.#clock.monotonic();
    while (nowMs - (this.#past[0]?.endMs ?? nowMs) > hourMs) this.#past.shift();
    if (this.#present.size === 0 || nowMs - this.#startMs < minuteMs) return;
    this.#trim(2 * rankedMax);
    // The copy frees zlib's larger buffer.
    const packed = new Uint8Array(deflateRawSync(JSON.stringify(this.#tops()), { level: 1 }));
    this.#past.push({ endMs: this.#lastMs, packed });
    this.#present.clear();
  }

  /** The routes' requests in all minutes that reach into the last `seconds`, and those that are `waiting`. */
  async top(
    routes: readonly RouteRef[],
    seconds: number,
    waiting: readonly SeenRequest[],
  ): Promise<RouteTop> {
    const fromMs = this.#clock.monotonic() - 1_000 * seconds;
    const wanted = new Set(routes.map(keyOf));
    const sum = new RequestRows();
    const merge = (tops: Tops): void => {
      for (const [key, top] of tops) if (wanted.has(key)) sum.merge(top);
      if (sum.size > growthMax) sum.trim(8 * rankedMax);
    };
    for (const request of waiting) addRequest(sum, request);
    if (this.#lastMs >= fromMs) merge(this.#tops());
    for (const { packed } of this.#past.filter(({ endMs }) => endMs >= fromMs)) {
      await sleep(this.#clock, 0);
      merge(JSON.parse(inflateRawSync(packed).toString()));
    }
    return sum.trim(rankedMax).top();
  }

  #tops(): Tops {
    return [...this.#present].map(([key, rows]) => [key, rows.top()]);
  }

  /** The routes with the most rows lose some first, so that a flood on one route does not erase the others. */
  #trim(countMax: number): void {
    this.#growth = 0;
    for (let count = countMax; count >= 1; count = Math.floor(count / 2)) {
      for (const rows of this.#present.values()) rows.trim(count);
      if (this.size.rows <= keptRowsMax) return;
    }
  }
}

/** A service that gets a route later does not see the clients of its predecessor. */
function keyOf({ serviceId, route }: RouteRef): string {
  return `${serviceId} ${route}`;
}

function addRequest(
  rows: RequestRows,
  { client, path, weight, outcome, latencyMs }: SeenRequest,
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
