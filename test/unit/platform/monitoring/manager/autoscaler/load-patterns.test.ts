import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parsePolicy } from "../../../../../../src/api/syntax/autoscale/policy.ts";
import {
  decideReplicas,
  type Recommendation,
} from "../../../../../../src/platform/monitoring/manager/autoscaler/decide.ts";
import { demandsOf } from "../../../../../../src/platform/monitoring/manager/autoscaler/demand.ts";
import type { TaskSample } from "../../../../../../src/platform/monitoring/manager/metrics/task-samples.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { testdataFolder } from "../../../../../support/testdata.ts";

interface Curve {
  readonly seconds: number;
  /** The total load at a second; 1 is all that one task can handle. */
  load(second: number): number;
  /** Whether the agent of the first task sends nothing. */
  isSilent?(second: number): boolean;
  /** How long a task needs to start. */
  readonly startS?: number;
}

const policy = parsePolicy("min=2,max=20,cpu=70");

describe("autoscaling with default settings", () => {
  it("follows a step within 30 seconds, and returns five minutes after it", () => {
    const { counts, times } = replay({
      seconds: 1_100,
      load: (s) => (s > 60 && s < 700 ? 2 : 0.2),
    });
    assert.deepEqual(counts, [3, 2]);
    assertBetween(times[0], 60, 85);
    assertBetween(times[1], 995, 1_020);
  });

  it("follows the recorded load of real containers as the real cluster did", () => {
    const { counts, times } = replay(recordedCurve(1));
    assert.deepEqual(counts, [3, 2]);
    assertBetween(times[0], 30, 55);
    assertBetween(times[1], 930, 950);
  });

  it("turns only once with five times the recorded load and its noise", () => {
    const { counts } = replay(recordedCurve(5));
    const peak = counts.indexOf(Math.max(...counts));
    const rise = counts.slice(0, peak + 1);
    assert.deepEqual(rise, [3, 5, 8, 12, 15]);
    assert.ok(
      counts.length > rise.length &&
        counts.slice(peak + 1).every((count, at) => count < (counts[peak + at] ?? 0)),
    );
  });

  it("does not overshoot while tasks are saturated and start slowly", () => {
    const { counts } = replay({ seconds: 600, startS: 60, load: () => 6.2 });
    assert.deepEqual(counts, [3, 5, 8, 9]);
  });

  it("ignores spikes of five seconds", () => {
    assert.deepEqual(replay({ seconds: 300, load: (s) => (s % 60 < 5 ? 20 : 1) }).counts, []);
  });

  it("stays at the crest of short waves", () => {
    const { counts } = replay({ seconds: 900, load: (s) => 2 - 1.4 * Math.cos(s / 30) });
    assert.deepEqual(counts, [3, 4, 5]);
  });

  it("follows a long wave up and down once", () => {
    const { counts } = replay({ seconds: 1_900, load: (s) => 2 - 1.4 * Math.cos(s / 280) });
    assert.deepEqual(counts, [3, 4, 5, 4, 3, 2]);
  });

  it("does not flap when noise crosses the border between two counts", () => {
    const random = seededRandom(1);
    assert.deepEqual(replay({ seconds: 900, load: () => 1 + 0.8 * random.float() }).counts, [3]);
  });

  it("does not scale down while an agent is dead, nor in the five minutes after", () => {
    const { counts, times } = replay({
      seconds: 1_000,
      load: (s) => (s < 100 ? 2 : 0),
      isSilent: (s) => s > 200 && s < 600,
    });
    assert.deepEqual(counts, [3, 2]);
    assertBetween(times[1], 900, 920);
  });
});

// `bench/autoscale --record` wrote the file: a line every five seconds, for tasks with a limit of 0.1 CPUs. The load
// rises at second 30, and halves at second 630.
function recordedCurve(factor: number): Curve {
  const lines = readFileSync(join(testdataFolder("autoscale"), "step.csv"), "utf8")
    .trim()
    .split("\n");
  const loads = lines.slice(1).map((line) => (factor * Number(line.split(",")[1])) / 0.1);
  return { seconds: 5 * loads.length, load: (second) => loads[second / 5] ?? 0 };
}

/** Spreads the load over the running tasks, and applies each decision. Returns the changes and their seconds. */
function replay({ seconds, load, isSilent, startS = 2 }: Curve): {
  counts: number[];
  times: number[];
} {
  const counts: number[] = [];
  const times: number[] = [];
  const newTask = (readyS: number): { readyS: number; samples: TaskSample[] } => ({
    readyS,
    samples: [],
  });
  let tasks = [newTask(0), newTask(0)];
  let history: readonly Recommendation[] = [];
  for (let second = 0; second < seconds; second += 2.5) {
    const nowMs = second * 1000;
    if (second % 5 === 0) {
      const running = tasks.filter(({ readyS }) => readyS <= second);
      const cpus = Math.min(1, load(second) / running.length);
      const sample = { atMs: nowMs, cpus, memoryBytes: 0, connectionsPerSecond: 0 };
      for (const task of running.slice(isSilent?.(second) ? 1 : 0))
        task.samples = [...task.samples.slice(-5), sample];
    }
    const measured = {
      tasks: tasks.map(({ samples }) => samples),
      query: undefined,
      requests: { perSecond: 0, isComplete: true },
    };
    const decision = decideReplicas({
      policy,
      replicas: tasks.length,
      demands: demandsOf(policy, null, measured, nowMs),
      blocker: undefined,
      history,
      lastChangeMs: (times.at(-1) ?? 0) * 1000,
      nowMs,
    });
    history = decision.history;
    if (decision.replicas === tasks.length) continue;
    counts.push(decision.replicas);
    times.push(second);
    tasks = Array.from(
      { length: decision.replicas },
      (_, at) => tasks[at] ?? newTask(second + startS),
    );
  }
  return { counts, times };
}

function assertBetween(second: number | undefined, first: number, last: number): void {
  assert.ok(
    second !== undefined && second >= first && second <= last,
    `the change came at ${second} s`,
  );
}
