import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { AgreedTime } from "../../../../../src/gen/skep/AgreedTime.ts";
import { clockAheadMs, confirmedMs } from "../../../../../src/model/agreed-time.ts";
import {
  expiredBackups,
  parseRetention,
  recentBackupsMs,
} from "../../../../../src/model/backups/retention.ts";
import { nextAgreedTime } from "../../../../../src/platform/clocks/manager/agree.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const startMs = Date.UTC(2026, 10, 20);
const firstSeed = Number(process.env["SKEP_TEST_SEED"] ?? 1);

interface Backup {
  readonly timeMs: number;
  readonly realMs: number;
}

/** The agreed time of a cluster whose nodes report their clocks. */
class Clocks {
  #agreedTime: AgreedTime | undefined;

  cluster() {
    return { agreedTime: this.#agreedTime ?? null };
  }

  report(times: readonly number[]): void {
    const clocks = new Map(times.map((ms, at) => [`n${at}`, ms]));
    const readings = {
      clocks,
      voters: times.length,
      nodes: times.length,
      clusterNowMs: times[0] ?? 0,
    };
    this.#agreedTime = nextAgreedTime(this.#agreedTime, readings) ?? this.#agreedTime;
  }
}

describe("backups under stepped clocks", () => {
  it("expire no earlier than with correct clocks, and do expire afterwards", () => {
    for (let seed = firstSeed; seed < firstSeed + 40; seed += 1) {
      const random = seededRandom(seed);
      const pick = <T>(...items: T[]) => items[Math.floor(random.float() * items.length)] as T;
      const retention = must(
        parseRetention(pick("daily=7", "daily=2 monthly=2", "weekly=2 yearly=1")),
        "rules",
      );
      const [clocks, nodes] = [new Clocks(), pick(1, 2, 3, 5)];
      let [backups, reference]: [Backup[], Backup[]] = [[], []];
      let fault = { offsetMs: 0, nodes: 0, endMs: 0 };
      for (let hour = 0; hour < 140 * 24; hour += 1) {
        const realMs = startMs + hour * hourMs;
        // Any number of clocks is wrong for up to five days, on days 15, 30, 45 and 60.
        if (hour > 0 && hour % (15 * 24) === 0 && hour <= 60 * 24) {
          const offsetMs = pick(-1, 1) * pick(3, 40, 400) * dayMs;
          fault = { offsetMs, nodes: pick(1, nodes), endMs: realMs + pick(2, 30, 120) * hourMs };
        }
        const isWrong = (at: number) => realMs < fault.endMs && at < fault.nodes;
        const times = Array.from(
          { length: nodes },
          (_, at) => realMs + (isWrong(at) ? fault.offsetMs : 0),
        );
        clocks.report(times);
        if (hour % 6 !== 1) continue;
        const timeMs = (times[0] ?? 0) - clockAheadMs(clocks, "n0");
        backups.push({ timeMs, realMs });
        reference.push({ timeMs: realMs, realMs });
        const expired = expiredBackups(backups, retention, confirmedMs(clocks));
        const due = expiredBackups(reference, retention, realMs);
        backups = backups.filter((backup) => !expired.includes(backup));
        reference = reference.filter((backup) => !due.includes(backup));
        // Nothing distinguishes a backup from a later one that wrongly has the same date.
        const hasStandIn = ({ timeMs: dateMs }: Backup) =>
          backups.some(
            (other) => other.timeMs !== other.realMs && Math.abs(other.timeMs - dateMs) <= dayMs,
          );
        // A wrong date may fall into another week or month, so such a backup is only sure of its first 48 hours.
        const early = expired.filter((backup) =>
          backup.timeMs === backup.realMs
            ? reference.some((kept) => kept.realMs === backup.realMs) && !hasStandIn(backup)
            : realMs - backup.realMs < recentBackupsMs,
        );
        assert.deepEqual(early, [], `seed ${seed}, hour ${hour}`);
      }
      const dated = backups.filter(({ timeMs, realMs }) => timeMs === realMs);
      assert.ok(dated.length <= reference.length + 2, `seed ${seed}: ${dated.length} are left`);
    }
  });

  it("expire in a swarm that is switched off every weekend", () => {
    const clocks = new Clocks();
    for (let hour = 0; hour < 70 * 24; hour += 1) {
      const nowMs = startMs + hour * hourMs;
      if (hour % (7 * 24) >= 5 * 24) continue;
      clocks.report([nowMs]);
      assert.ok(nowMs - confirmedMs(clocks) < 21 * dayMs, `hour ${hour}`);
    }
  });
});
