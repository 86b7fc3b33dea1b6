import { topLimits } from "../../../api/syntax/routes/top-limits.ts";
import type { RequestRow } from "../../../gen/skep/RequestRow.ts";
import type { RouteRef } from "../../../gen/skep/RouteRef.ts";
import type { RouteTop } from "../../../gen/skep/RouteTop.ts";

/** The number of rows retained and reported per ranking. */
export const rankedMax = topLimits.limit.max;

type Ranking = (row: RequestRow) => number;

/** The score functions of the rankings. Rows with a score of 0 are omitted. */
export const rankings = {
  busiest: ({ requests }) => requests,
  refused: ({ limited, refused }) => limited + refused,
  // The mean latency of the `timed` (measured) requests, plus 1 so that a mean of 0 ms is not omitted.
  slowest: ({ timed, sumMs }) => (timed === 0 ? 0 : 1 + sumMs / timed),
  // Client errors add less than 1 in total, so that scanners' 404s always rank below server errors.
  failing: ({ errors, unanswered, clientErrors }) =>
    errors + unanswered + clientErrors / (1 + clientErrors),
} satisfies Record<string, Ranking>;

/** Includes the service id, so that a service that takes over a route cannot see the previous service's requests. */
export function routeKeyOf({ serviceId, route }: RouteRef): string {
  return `${serviceId} ${route}`;
}

export function emptyRow(name: string): RequestRow {
  return {
    name,
    requests: 0,
    limited: 0,
    refused: 0,
    clientErrors: 0,
    errors: 0,
    unanswered: 0,
    timed: 0,
    sumMs: 0,
    maxMs: 0,
  };
}

/** The top `count` rows of a ranking. The sort is stable. */
export function topRows(rows: Iterable<RequestRow>, by: Ranking, count: number): RequestRow[] {
  return [...rows]
    .filter((row) => by(row) > 0)
    .sort((a, b) => by(b) - by(a))
    .slice(0, count);
}

/** Adds up requests by client and by path. The total is exact; a row that was trimmed away starts again from 0. */
export class RequestRows {
  readonly #total = emptyRow("");
  #clients = new Map<string, RequestRow>();
  #paths = new Map<string, RequestRow>();
  #isSampled = false;

  get size(): number {
    return this.#clients.size + this.#paths.size;
  }

  /** `row` holds the counters of one request, multiplied by its sampling weight. */
  add(client: string, path: string, row: RequestRow): void {
    addRow(this.#total, row);
    addNamed(this.#clients, client, row);
    addNamed(this.#paths, path, row);
    this.#isSampled ||= row.requests > 1;
  }

  merge({ total, clients, paths, isSampled }: RouteTop): void {
    if (total) addRow(this.#total, total);
    for (const row of clients) addNamed(this.#clients, row.name, row);
    for (const row of paths) addNamed(this.#paths, row.name, row);
    this.#isSampled ||= isSampled;
  }

  /** Drops the clients and paths that are not among the top `count` of any ranking that applies to them. */
  trim(count: number): this {
    const retainTop = (rows: Map<string, RequestRow>, ...criteria: Ranking[]) => {
      if (rows.size <= count) return rows;
      const retained = criteria.flatMap((by) => topRows(rows.values(), by, count));
      return new Map(retained.map((row) => [row.name, row]));
    };
    this.#clients = retainTop(this.#clients, rankings.busiest, rankings.refused);
    this.#paths = retainTop(this.#paths, rankings.busiest, rankings.slowest, rankings.failing);
    return this;
  }

  top(): RouteTop {
    const [clients, paths] = [[...this.#clients.values()], [...this.#paths.values()]];
    return { total: this.#total, clients, paths, isSampled: this.#isSampled };
  }
}

function addNamed(rows: Map<string, RequestRow>, name: string, addend: RequestRow): void {
  const known = rows.get(name);
  if (known === undefined) rows.set(name, { ...addend, name });
  else addRow(known, addend);
}

function addRow(sum: RequestRow, addend: RequestRow): void {
  sum.requests += addend.requests;
  sum.limited += addend.limited;
  sum.refused += addend.refused;
  sum.clientErrors += addend.clientErrors;
  sum.errors += addend.errors;
  sum.unanswered += addend.unanswered;
  sum.timed += addend.timed;
  sum.sumMs += addend.sumMs;
  sum.maxMs = Math.max(sum.maxMs, addend.maxMs);
}
