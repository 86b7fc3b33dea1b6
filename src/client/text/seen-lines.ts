import type { LogLineJson } from "../../api/wire/log-line.ts";

/** Logs are not all read at the same instant, so a new request reaches back this far. */
const overlapSeconds = 300;
/** Above this many logs, the least recently active one is evicted. */
const logsMax = 200_000;

/** Tracks the last timestamp read from each log, so that a reconnect neither repeats nor skips lines. */
export class SeenLines {
  readonly #isTailed: boolean;
  readonly #times = new Map<string, string>();
  #newest = "";

  /** `isTailed` means that --tail deliberately omitted older lines, and possibly entire logs. */
  constructor(isTailed: boolean) {
    this.#isTailed = isTailed;
  }

  add(line: LogLineJson): void {
    for (const key of this.#keysOf(line)) {
      if (line.Time <= (this.#times.get(key) ?? "")) continue;
      // Reinsert the key, so that the map stays in LRU order.
      this.#times.delete(key);
      this.#times.set(key, line.Time);
    }
    if (this.#times.size > logsMax) this.#evictOldest();
    if (line.Time > this.#newest) this.#newest = line.Time;
  }

  /** Returns the `since` for the next request, and a filter that drops lines already seen. */
  resume(): { readonly sinceSeconds: number; isNew(line: LogLineJson): boolean } {
    const before = new Map(this.#times);
    return {
      sinceSeconds: this.#newest === "" ? 0 : Date.parse(this.#newest) / 1000 - overlapSeconds,
      isNew: (line) => {
        const keys = this.#keysOf(line);
        const last = keys.map((key) => before.get(key)).find(Boolean) ?? "";
        // The second test drops lines that a reconnecting node resends. It uses >= because the lines of one write share
        // a timestamp.
        return line.Time > last && line.Time >= (this.#times.get(keys[0]) ?? "");
      },
    };
  }

  #evictOldest(): void {
    for (const key of this.#times.keys()) {
      if (this.#times.size <= logsMax) break;
      this.#times.delete(key);
    }
  }

  // A line's keys, from most to least specific. Each includes the node, so its timestamps come from one clock.
  #keysOf({ NodeID, Service, TaskID, Stream }: LogLineJson): [string, ...string[]] {
    const task = `${NodeID} ${Service} ${TaskID}`;
    return [`${task} ${Stream}`, ...(this.#isTailed ? [task, `${NodeID} ${Service}`] : [])];
  }
}
