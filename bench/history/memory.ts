// Prints the resident memory of a process that makes an hour of readings at full speed, and then a minute in real time.
// With FOLDER and NOW_MS, it also opens that record, adds the readings to it, and reads curves.
import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { getHeapSpaceStatistics } from "node:v8";
import { returnFreedMemory } from "../../src/base/freed-memory.ts";
import { limitMajorCollections, shortenMinorCollections } from "../../src/base/heap.ts";
import { silentLogger } from "../../src/base/log.ts";
import { optimizeLater } from "../../src/base/optimizer.ts";
import { systemRandom } from "../../src/base/random.ts";
import { CurveRecorder } from "../../src/manager/history/curves/curve-recorder.ts";
import { queryCurves } from "../../src/manager/history/curves/query-curves.ts";
import { usageIntervalMs } from "../../src/model/usage.ts";
import { loneRecord } from "../../test/support/history/made-up-days.ts";
import { median } from "../median.ts";
import { randomReadings, subjects } from "./simulated-swarm.ts";

// As in skepd.
shortenMinorCollections();
limitMajorCollections();
optimizeLater();
returnFreedMemory();
const [folder, start] = process.argv.slice(2);
let nowMs = Number(start);
const record = folder === undefined ? undefined : loneRecord(folder, () => nowMs);
const recorder = record && new CurveRecorder({ record, random: systemRandom, log: silentLogger });

await record?.keepUp();
for (let minute = 0; minute < 60; minute += 1) {
  for (let ms = 0; ms < 60_000; ms += usageIntervalMs) await addReadings();
  await record?.keepUp();
  const query = { name: subjects[minute]?.name ?? "", sinceMs: nowMs - 30 * 86_400_000 };
  if (record && minute % 3 === 0) await queryCurves(record, query);
}
const sizes: number[] = [];
for (let ms = 0; ms < 60_000; ms += usageIntervalMs) {
  await setTimeout(usageIntervalMs);
  await addReadings();
  // The size of the young generation still follows the pace of the simulated hour.
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  sizes.push(process.memoryUsage.rss() - (young?.physical_space_size ?? 0));
}
const [, peakKib] = /VmHWM:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8")) ?? [];
await record?.stop();
process.stdout.write(JSON.stringify({ steady: median(sizes), peak: 1024 * Number(peakKib) }));

async function addReadings(): Promise<void> {
  nowMs += usageIntervalMs;
  const readings = randomReadings();
  await recorder?.add(readings);
  await record?.flush();
}
