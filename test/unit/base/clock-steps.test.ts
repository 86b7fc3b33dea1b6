import assert from "node:assert/strict";
import { setTimerAt } from "../../../src/base/clock-steps.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ReconcileLoop, type Reconciler } from "../../../src/store/reconcile-loop.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../support/seeded-random.ts";

const minuteMs = 60_000;
const dayMs = 1_440 * minuteMs;
const sizesMs = [20_000, 10 * minuteMs, dayMs, 400 * dayMs];
const firstSeed = Number(process.env["SKEP_TEST_SEED"] ?? 1);

function startLoop(clock: FakeClock, keys: string[], reconcile: Reconciler["reconcile"]) {
  const reconciler = { name: "test", keysOf: () => [], allKeys: () => keys, reconcile };
  const { store } = createMemoryStore(clock);
  const deps = { store, clock, random: seededRandom(1), log: silentLogger };
  const loop = new ReconcileLoop(reconciler, deps);
  loop.start();
  return loop;
}

describe("waits for a date", () => {
  it("end neither early nor two minutes late, however the clock is stepped", async () => {
    for (let seed = firstSeed; seed < firstSeed + 30; seed += 1) {
      const [random, clock] = [seededRandom(seed), new FakeClock()];
      const draw = () => random.float() * (sizesMs[Math.floor(random.float() * 4)] ?? 0);
      const dates = new Map(Array.from({ length: 20 }, (_, at) => [`${at}`, clock.now() + draw()]));
      const [timers, reconciled] = [new Set<string>(), new Set<string>()];
      for (const [key, atMs] of dates) {
        setTimerAt(clock, atMs, () => {
          assert.ok(clock.now() >= atMs && !timers.has(key), `seed ${seed}: early or twice`);
          timers.add(key);
        });
      }
      const loop = startLoop(clock, [...dates.keys()], (_, key, { nowMs }) => {
        const wakeAtMs = dates.get(key) ?? 0;
        if (nowMs < wakeAtMs) return { changes: [], wakeAtMs };
        reconciled.add(key);
        return { changes: [] };
      });
      for (let round = 0; round < 15; round += 1) {
        // Half of the steps are undone, often before a periodic check has seen them.
        const stepMs = draw() * (random.float() < 0.5 ? -1 : 1);
        clock.step(stepMs);
        await clock.run(random.float() * minuteMs);
        if (random.float() < 0.5) clock.step(-stepMs);
        const due = [...dates].filter(([, atMs]) => atMs <= clock.now()).map(([key]) => key);
        await clock.run(2 * minuteMs);
        const late = due.filter((key) => !timers.has(key) || !reconciled.has(key));
        assert.deepEqual(late, [], `seed ${seed}, round ${round}`);
      }
      await loop.stop();
    }
  });

  it("cost no reconcile while the clock is steady, and one for each step", async () => {
    const clock = new FakeClock();
    const wakeAtMs = clock.now() + 20 * dayMs;
    let count = 0;
    const loop = startLoop(clock, ["key"], () => {
      count += 1;
      return { changes: [], wakeAtMs };
    });
    const counts = [];
    for (const stepMs of [0, dayMs, -400 * dayMs, 1_000]) {
      clock.step(stepMs);
      await clock.run(60 * minuteMs);
      counts.push(count);
    }
    assert.deepEqual(counts, [1, 2, 3, 3]);
    await loop.stop();
  });

  it("do not hold up a loop that polls when the clock is stepped back", async () => {
    const clock = new FakeClock();
    let polledAtMs = 0;
    const loop = startLoop(clock, ["key"], (_view, _key, { nowMs }) => {
      polledAtMs = nowMs;
      return { changes: [], wakeAtMs: nowMs + 5_000 };
    });
    await clock.run(minuteMs);
    clock.step(-400 * dayMs);
    await clock.run(5_000);
    assert.equal(polledAtMs, clock.now());
    await loop.stop();
  });
});
