// Prints the resident memory of a process that makes readings. With FOLDER and NOW_MS, it also opens that record,
// adds the readings to it, and reads curves.
import { getHeapSpaceStatistics } from "node:v8";
import { returnFreedMemory } from "../../src/base/freed-memory.ts";
import { adaptV8ToLoad, shortenMinorCollections } from "../../src/base/heap.ts";
import { silentLogger } from "../../src/base/log.ts";
import { systemRandom } from "../../src/base/random.ts";
import { usageIntervalMs } from "../../src/model/usage.ts";
import { queryTimeSeries } from "../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import { TimeSeriesRecorder } from "../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import { loneRecord } from "../../test/support/history/made-up-days.ts";
import { median } from "../median.ts";
import { randomReadings, subjects } from "./simulated-swarm.ts";

// As in skepd.
shortenMinorCollections();
adaptV8ToLoad();
returnFreedMemory();
const [folder, start] = process.argv.slice(2);
let nowMs = Number(start);
const history = folder === undefined ? undefined : loneRecord(folder, () => nowMs);
const recorder =
  history && new TimeSeriesRecorder({ history, random: systemRandom, log: silentLogger });

await history?.maintain();
const recording = await residentBytes(60, false);
const reading = await residentBytes(20, true);
await history?.stop();
process.stdout.write(
  JSON.stringify({ "while recording": recording, "while also reading": reading }),
);

/** The median over some simulated minutes, without V8's young generation, whose size follows the simulation's pace. */
async function residentBytes(minutes: number, reads: boolean): Promise<number> {
  const sizes: number[] = [];
  for (const { name } of subjects.slice(0, minutes)) {
    for (let ms = 0; ms < 60_000; ms += usageIntervalMs) {
      nowMs += usageIntervalMs;
      const readings = randomReadings();
      await recorder?.add(readings);
      await history?.flush();
    }
    await history?.maintain();
    if (history && reads)
      await queryTimeSeries(history, { name, sinceMs: nowMs - 30 * 86_400_000 });
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    sizes.push(process.memoryUsage.rss() - (young?.physical_space_size ?? 0));
  }
  return median(sizes);
}
