import type { MetricsHistoryJson } from "../../../src/api/wire/metrics.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { TimeSeriesRecorder } from "../../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import { metricsMethods } from "../../../src/platform/monitoring/manager/metric-methods.ts";
import type { ClusterMetrics } from "../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { historyJson } from "../../../src/rest/translate/cluster/metrics.ts";
import type { MemoryStore } from "../fakes/memory-proposer.ts";
import { loneRecord } from "./made-up-days.ts";

/** Records the readings in memory from now on. The result answers like GET /services/ID/metrics. */
export function recordedMeans(
  metrics: ClusterMetrics,
  { store, clock }: MemoryStore,
): (ref: string) => Promise<MetricsHistoryJson> {
  const history = loneRecord(undefined, () => clock.now());
  const random = systemRandom;
  const recorder = new TimeSeriesRecorder({ history, random, log: silentLogger });
  metrics.onReadings((readings) => void recorder.add(readings));
  const methods = metricsMethods({
    store,
    clock,
    random,
    timeSeries: history,
    leader: () => ({ metrics }),
    readBarrier: async () => {},
  });
  return async (ref) =>
    historyJson(await methods.getMetricsHistory({ kind: "service", ref, seconds: 3_600 }));
}
