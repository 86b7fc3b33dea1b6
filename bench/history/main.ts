// Records simulated weeks with the manager's code, and measures the disk, the memory and the time of a curve.
// Usage: main.js [FOLDER]. A given folder is kept.

import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { silentLogger } from "../../src/base/log.ts";
import { systemRandom } from "../../src/base/random.ts";
import { usageIntervalMs } from "../../src/model/usage.ts";
import { tables } from "../../src/platform/monitoring/manager/history/store/tables.ts";
import { queryTimeSeries } from "../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import {
  stepStartMs,
  tiers,
} from "../../src/platform/monitoring/manager/history/time-series/tiers.ts";
import { TimeSeriesRecorder } from "../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import { loneRecord } from "../../test/support/history/made-up-days.ts";
import { median } from "../median.ts";
import { runBench } from "../run-bench.ts";
import { randomReadings, subjects } from "./simulated-swarm.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const monthMs = 30 * dayMs;
const [kept] = process.argv.slice(2);
const folder = kept ?? mkdtempSync(join(tmpdir(), "skep-bench-history-"));
// Just before midnight, the most steps are unfinished, and the most segments are about to expire.
let nowMs = Date.UTC(2026, 0, 1, 23, 59, 50);
const history = loneRecord(folder, () => nowMs);
const recorder = new TimeSeriesRecorder({ history, random: systemRandom, log: silentLogger });

await runBench(main, async () => {
  await history.stop();
  if (kept === undefined) await rm(folder, { recursive: true, force: true });
});

async function main(): Promise<void> {
  const startMs = nowMs;
  // By then every table has begun to expire.
  for (const days of [42, 43]) {
    await recordUntil(startMs + days * dayMs);
    await history.maintain();
    const bytes = Number.parseInt(execFileSync("du", ["-sB1", folder], { encoding: "utf8" }), 10);
    report(`disk after ${days} days, MB`, bytes / 1e6, 500);
  }
  for (const points of [400, 180, 61]) {
    const [hour, month] = [await curveMs(hourMs, points), await curveMs(monthMs, points)];
    report(
      `${points} points: a month's ${month.toFixed(0)} ms over an hour's ${hour.toFixed(0)} ms`,
      month / hour,
      3,
    );
  }
  await history.stop();
  const [without, full] = await Promise.all([memoryOf([]), memoryOf([folder, String(nowMs)])]);
  for (const [phase, bytes] of Object.entries(full)) {
    report(`more resident memory ${phase}, MB`, (bytes - (without[phase] ?? 0)) / 1e6, 20);
  }
}

/**
 * Half a million readings would take an hour. A frame's size does not depend on their number, so each time gets only as
 * many as fill every step of the finest tier that still has it at the end.
 */
async function recordUntil(endMs: number): Promise<void> {
  for (let count = 1; nowMs < endMs; count += 1) {
    const tier =
      tiers.find(
        ({ table }) => endMs - nowMs <= tables[table].keepMs + 3 * tables[table].segmentMs,
      ) ?? tiers[5];
    const stepMs = tier === tiers[0] ? usageIntervalMs : tier.stepMs;
    nowMs = Math.min(endMs, stepStartMs(nowMs, stepMs) + stepMs);
    await recorder.add(randomReadings());
    await history.flush();
    if (count % 12 === 0) await history.maintain();
  }
}

async function curveMs(spanMs: number, points: number): Promise<number> {
  const times: number[] = [];
  for (const { name } of subjects.filter(({ kind }) => kind === "service").slice(0, 15)) {
    const startMs = performance.now();
    const answer = await queryTimeSeries(history, { name, points, sinceMs: nowMs - spanMs });
    times.push(performance.now() - startMs);
    const means = answer.subjects[0]?.curves[0]?.means;
    if (means?.slice(1).some(Number.isNaN) !== false)
      throw new Error(`the curve of ${name} has gaps`);
  }
  return median(times);
}

async function memoryOf(args: string[]): Promise<Record<string, number>> {
  const script = fileURLToPath(new URL("memory.js", import.meta.url));
  // As in bin/skepd.cjs. Each thread has its own arena of malloc.
  const env = { ...process.env, UV_THREADPOOL_SIZE: "16" };
  return JSON.parse(
    (await promisify(execFile)(process.execPath, [script, ...args], { env })).stdout,
  );
}

function report(what: string, value: number, target: number): void {
  const verdict = value <= target ? "met" : "MISSED";
  process.stdout.write(
    `${what.padEnd(60)}${value.toFixed(1).padStart(7)}  at most ${target}: ${verdict}\n`,
  );
  if (value > target) process.exitCode = 1;
}
