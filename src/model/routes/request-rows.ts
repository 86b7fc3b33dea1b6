import { topLimits } from "../../api/syntax/routes/top-limits.ts";
import type { RequestRow } from "../../gen/skep/RequestRow.ts";
import type { RouteTop } from "../../gen/skep/RouteTop.ts";

/** So many rows of each ranking are kept and reported. */
export const rankedMax = topLimits.limit.max;

type Ranking = (row: RequestRow) => number;

/** What makes a row worth showing. A row whose figure is 0 is not in that ranking. */
export const rankings = {
  busiest: ({ requests }) => requests,
  refused: ({ limited, refused }) => limited + refused,
  slowest: ({ timed, sumMs }) => (timed === 0 ? 0 : 1 + sumMs / timed),
  // However many pages scanners miss, those come after the site's own faults.
  failing: ({ errors, unanswered, clientErrors }) =>
    errors + unanswered + clientErrors / (1 + clientErrors),
} satisfies Record<string, Ranking>;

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

/** Pure: the first rows of a ranking. Equal ones stay in their order. */
export function ranked(rows: Iterable<RequestRow>, by: Ranking, count: number): RequestRow[] {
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

  /** `row` has the figures of one request, times its weight. */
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

  /** Keeps the first `count` rows of each of five rankings. */
  trim(count: number): this {
    const kept = (rows: Map<string, RequestRow>, ...all: Ranking[]) =>
      rows.size <= count
        ? rows
        : new Map(
            all.flatMap((by) => ranked(rows.values(), by, count)).map((row) => [row.name, row]),
          );
    this.#clients = kept(this.#clients, rankings.busiest, rankings.refused);
    this.#paths = kept(this.#paths, rankings.busiest, rankings.slowest, rankings.failing);
    return this;
  }

  top(): RouteTop {
    const [clients, paths] = [[...this.#clients.values()], [...this.#paths.values()]];
    return { total: this.#total, clients, paths, isSampled: this.#isSampled };
  }
}

function addNamed(rows: Map<string, RequestRow>, name: string, more: RequestRow): void {
  const known = rows.get(name);
  if (known === undefined) rows.set(name, { ...more, name });
  else addRow(known, more);
}

function addRow(sum: RequestRow, more: RequestRow): void {
  sum.requests += more.requests;
  sum.limited += more.limited;
  sum.refused += more.refused;
  sum.clientErrors += more.clientErrors;
  sum.errors += more.errors;
  sum.unanswered += more.unanswered;
  sum.timed += more.timed;
  sum.sumMs += more.sumMs;
  sum.maxMs = Math.max(sum.maxMs, more.maxMs);
}
