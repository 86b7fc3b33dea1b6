import type { SubjectKind } from "../../../api/syntax/metric-definitions.ts";
import type { TimeSeriesResponseJson } from "../../../api/wire/history.ts";
import type { MetricsHistoryJson, TimeSeriesJson } from "../../../api/wire/metrics.ts";
import type { Period } from "../navigation/range.ts";

/**
 * Converts the leader's one-hour metrics history to time series for a period. That history is the only source for
 * individual tasks.
 */
export function lastHourTimeSeries(
  history: MetricsHistoryJson,
  Kind: SubjectKind,
  { since, until = Infinity }: Period,
): TimeSeriesResponseJson {
  const { Times, StepSeconds, Traffic } = history;
  const isShown = Times.map((time) => time >= since && time <= until);
  const toSeries = (values: TimeSeriesJson = []) => {
    const Mean = values.filter((_, index) => isShown[index]);
    return { Mean, Peak: Mean };
  };
  // "Curves" is the API's name for the time series, by metric.
  const Curves = {
    cpu: toSeries(history.CPUs),
    memory: toSeries(history.MemoryBytes),
    received: toSeries(history.ReceivedBytesPerSecond),
    sent: toSeries(history.SentBytesPerSecond),
    connections: toSeries(history.ConnectionsPerSecond),
    tasks: toSeries(history.MeasuredTasks),
    restarts: toSeries(history.Restarts),
    requests: toSeries(Traffic?.RequestsPerSecond),
    errors: toSeries(Traffic?.ErrorsPerSecond),
    latency: toSeries(Traffic?.LatencyMs),
  };
  return {
    StepSeconds,
    Times: Times.filter((_, index) => isShown[index]),
    Subjects: [{ Kind, Name: "", Stack: "", Services: [], Nodes: [], Curves }],
    OmittedSubjects: 0,
  };
}
