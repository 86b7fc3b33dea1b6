import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import type { DiskSpace } from "../../../src/base/disk-space.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { HistoryStore } from "../../../src/platform/monitoring/manager/history/store/history-store.ts";
import { TimeSeriesRecorder } from "../../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import type { Reading, Subject } from "../../../src/platform/monitoring/manager/metrics/reading.ts";
import { FakeClock } from "../fakes/fake-clock.ts";

export const midnightMs = Date.UTC(2026, 2, 1);

export function aReading(values: Reading["values"], subject: Partial<Subject> = {}): Reading {
  return {
    subject: { kind: "service", name: "web", stack: "", services: [], nodes: [], ...subject },
    values,
  };
}

/** The records of the managers "a", "b" and "c" on a real disk. They call each other directly. */
export class RecordingManagers {
  /** The wall clock, which a test may set. */
  nowMs = midnightMs;
  readonly clock = new FakeClock();
  /** Replaces the large, empty disk of a manager. */
  readonly disks = new Map<string, Promise<DiskSpace>>();
  readonly #root = mkdtempSync(join(tmpdir(), "skep-history-"));
  readonly #running = new Map<string, { record: HistoryStore; recorder: TimeSeriesRecorder }>();

  folder(name: string): string {
    return join(this.#root, name);
  }

  of(name: string): HistoryStore {
    return must(this.#running.get(name), name).record;
  }

  /** Its upkeep runs only when the test calls `maintain`. */
  start(name: string): HistoryStore {
    const history = new HistoryStore(this.folder(name), {
      clock: this.clock,
      log: silentLogger,
      now: () => this.nowMs,
      peers: () => ["a", "b", "c"].filter((other) => other !== name),
      diskRoom: async () => (await this.disks.get(name)) ?? { totalBytes: 1e11, freeBytes: 1e11 },
      channels: {
        unary: async (address, _service, method, request) => {
          const key = method.charAt(0).toLowerCase() + method.slice(1);
          return await Reflect.get(this.of(address).handlers(), key)(request);
        },
      },
    });
    const recorder = new TimeSeriesRecorder({ history, random: systemRandom, log: silentLogger });
    this.#running.set(name, { record: history, recorder });
    return history;
  }

  async stop(name: string): Promise<void> {
    await this.of(name).flush();
    await this.of(name).stop();
    this.#running.delete(name);
  }

  /** Lets a manager record as the leader, and advances the clocks after each round. */
  async lead(
    name: string,
    rounds: readonly (readonly Reading[])[],
    everyMs = 5_000,
  ): Promise<void> {
    for (const readings of rounds) {
      await must(this.#running.get(name), name).recorder.add(readings);
      for (const { record } of this.#running.values()) await record.flush();
      this.nowMs += everyMs;
      this.clock.advance(everyMs);
    }
  }

  async destroy(): Promise<void> {
    for (const name of this.#running.keys()) await this.stop(name);
    rmSync(this.#root, { recursive: true, force: true });
  }
}
