import type { LogLineJson } from "../../api/wire/log-line.ts";

/** Logs are not all read at the same instant, so a new request reaches back this far. */
const overlapSeconds = 300;
/** Beyond so many logs, the one that has been silent longest is forgotten. */
const logsMax = 200_000;

/** Remembers how far each log has been read, so that a further request neither repeats nor skips lines. */
export class SeenLines {
  readonly #isTailed: boolean;
  readonly #times = new Map<string, string>();
  #newest = "";

  /** `isTailed` says that older lines were left out on purpose, and with them whole logs. */
  constructor(isTailed: boolean) {
    this.#isTailed = isTailed;
  }

  add(line: LogLineJson): void {
    for (const key of this.#keysOf(line)) {
      if (line.Time <= (this.#times.get(key) ?? "")) continue;
      this.#times.delete(key);
      this.#times.set(key, line.Time);
    }
    for (const key of this.#times.size > logsMax ? this.#times.keys() : []) {
      if (this.#times.size <= logsMax) break;
      this.#times.delete(key);
    }
    if (line.Time > this.#newest) this.#newest = line.Time;
  }

  /** From when on to ask again, and which of the lines that come then are new. */
  resume(): { readonly sinceSeconds: number; isNew(line: LogLineJson): boolean } {
    const before = new Map(this.#times);
    return {
      sinceSeconds: this.#newest === "" ? 0 : Date.parse(this.#newest) / 1000 - overlapSeconds,
      isNew: (line) => {
        const keys = this.#keysOf(line);
        const last = keys.map((key) => before.get(key)).find(Boolean) ?? "";
        // A node that reconnects begins again. The lines of one write have the same time.
        return line.Time > last && line.Time >= (this.#times.get(keys[0]) ?? "");
      },
    };
  }

  // From the narrowest to the widest. Each has the times of one clock.
  #keysOf({ NodeID, Service, TaskID, Stream }: LogLineJson): [string, ...string[]] {
    const task = `${NodeID} ${Service} ${TaskID}`;
    return [`${task} ${Stream}`, ...(this.#isTailed ? [task, `${NodeID} ${Service}`] : [])];
  }
}
