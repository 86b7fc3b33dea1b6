import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { topLimits } from "../../../../api/syntax/routes/top-limits.ts";
import { makeFolderDurably, writeFileAtomic } from "../../../../base/atomic-file.ts";
import type { Clock, Timer } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { RouteTop } from "../../../../gen/skep/RouteTop.ts";
import { RequestRows, rankedMax } from "../../model/request-rows.ts";

/** The period of one file, which is named after its start in Unix milliseconds. Part of the on-disk format. */
export const periodMs = 600_000;
export const fileBytesMax = 16 * 1024;
const keepMs = topLimits.seconds.max * 1_000 + periodMs;
const pruneEveryMs = 3_600_000;
/** Holds the time at which the node began to keep these files. */
const startFile = "start";

/** The content of a file, as gzipped JSON. The key names a service and one of its routes. */
export type RouteTops = [key: string, top: RouteTop][];

export interface PathHistoryDeps {
  readonly folder: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The totals and top paths of this node's routes in the last week, on disk. Client addresses are never written. */
export class PathHistory {
  readonly #deps: PathHistoryDeps;
  #work: Promise<void> = Promise.resolve();
  #pruneTimer: Timer | undefined;
  #isStopped = false;

  constructor(deps: PathHistoryDeps) {
    this.#deps = deps;
    this.#enqueue(() => this.#prune());
  }

  /** Notes that requests are recorded from now on, unless they have been before. */
  begin(): void {
    const { folder, clock } = this.#deps;
    this.#enqueue(async () => {
      if ((await this.#startMs()) !== undefined) return;
      await makeFolderDurably(folder, 0o700);
      await writeFileAtomic(join(folder, startFile), String(clock.now()));
    });
  }

  /** Adds requests to the period that contains `atMs`. A write that fails loses them. */
  add(atMs: number, tops: RouteTops): void {
    const startMs = atMs - (atMs % periodMs);
    this.#enqueue(async () => {
      const earlier = await this.#read(startMs);
      await writeFileAtomic(this.#pathOf(startMs), await pack([...earlier, ...tops]));
      if (earlier.length === 0) await this.#prune();
    });
  }

  /** Sums up the routes' periods that overlap a range. It counts nothing that is added after the call. */
  top(keys: ReadonlySet<string>, sinceMs: number, untilMs: number): Promise<RouteTop> {
    const result = this.#work.then(() => this.#sum(keys, sinceMs, untilMs));
    this.#enqueue(async () => void (await result));
    return result;
  }

  async #sum(keys: ReadonlySet<string>, sinceMs: number, untilMs: number): Promise<RouteTop> {
    const sum = new RequestRows();
    for (const startMs of await this.#periods()) {
      if (startMs + periodMs <= sinceMs || startMs >= untilMs) continue;
      for (const [key, top] of await this.#read(startMs)) if (keys.has(key)) sum.merge(top);
      if (sum.size > 80 * rankedMax) sum.trim(8 * rankedMax);
    }
    return sum.trim(rankedMax).top();
  }

  /** For how long requests have been recorded. */
  async ageMs(): Promise<number> {
    await this.#work;
    const nowMs = this.#deps.clock.now();
    return Math.max(0, nowMs - ((await this.#startMs()) ?? nowMs));
  }

  /** Resolves when all that was added has been written. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pruneTimer?.cancel();
    await this.#work;
  }

  #enqueue(step: () => Promise<void>): void {
    this.#work = this.#work
      .then(step)
      .catch((err: unknown) => this.#deps.log.debug({ err }, "could not record the routes' paths"));
  }

  // Files from the future were written under a wrong clock, and would exceed the budget.
  async #prune(): Promise<void> {
    const { folder, clock } = this.#deps;
    const isKept = (ms: number) => ms >= clock.now() - keepMs && ms <= clock.now() + periodMs;
    const kept = new Set((await this.#periods()).filter(isKept).map((ms) => this.#pathOf(ms)));
    // This also removes what a crash has left of a write.
    for (const name of await readdir(folder).catch(() => [])) {
      const path = join(folder, name);
      if (name !== startFile && !kept.has(path)) await rm(path, { force: true });
    }
    this.#pruneTimer?.cancel();
    if (this.#isStopped || kept.size === 0) return;
    this.#pruneTimer = clock.setTimer(pruneEveryMs, () => this.#enqueue(() => this.#prune()));
  }

  async #periods(): Promise<number[]> {
    const names = await readdir(this.#deps.folder).catch(() => []);
    return names.flatMap((name) => Number(/^(\d+)\.json\.gz$/.exec(name)?.[1]) || []);
  }

  // A damaged file counts as empty.
  #read(startMs: number): Promise<RouteTops> {
    return readFile(this.#pathOf(startMs))
      .then(async (packed) => JSON.parse(String(await promisify(gunzip)(packed))) as RouteTops)
      .catch(() => []);
  }

  async #startMs(): Promise<number | undefined> {
    const text = await readFile(join(this.#deps.folder, startFile), "utf8").catch(() => "");
    return Number(text) || undefined;
  }

  #pathOf(startMs: number): string {
    return join(this.#deps.folder, `${startMs}.json.gz`);
  }
}

/**
 * Adds up the entries of each route, and drops the lowest ranks until the result fits a file. Routes lose their paths
 * alike, so that a flood on one does not evict the others. Only then are the quietest routes dropped.
 */
export async function pack(tops: RouteTops): Promise<Buffer> {
  const sums = new Map<string, RequestRows>();
  for (const [key, top] of tops)
    sums.getOrInsertComputed(key, () => new RequestRows()).merge({ ...top, clients: [] });
  const requestsOf = (rows: RequestRows) => rows.top().total?.requests ?? 0;
  let routes = [...sums].sort(([, a], [, b]) => requestsOf(b) - requestsOf(a));
  for (let count: number = rankedMax; ; count = Math.floor(count / 2)) {
    const json = JSON.stringify(routes.map(([key, rows]) => [key, rows.trim(count).top()]));
    const packed = await promisify(gzip)(json);
    if (packed.length <= fileBytesMax) return packed;
    if (count === 0) routes = routes.slice(0, routes.length / 2);
  }
}
