import type { MetricName } from "../../../../../api/syntax/metric-definitions.ts";
import type { GetMetricsHistoryResponse } from "../../../../../gen/skep/GetMetricsHistoryResponse.ts";
import type { MetricsPoint } from "../../../../../gen/skep/MetricsPoint.ts";
import type { Subject } from "../../metrics/reading.ts";
import type { FrameTables } from "./pieces.ts";
import { queryTimeSeries } from "./query-time-series.ts";

/**
 * The recent averages of a service or node, in the same format as a task's history. Leading and trailing gaps are
 * trimmed.
 */
export async function recentMeans(
  history: FrameTables,
  { kind, name, stack }: Pick<Subject, "kind" | "name" | "stack">,
  spanMs: number,
): Promise<GetMetricsHistoryResponse> {
  const query = { kinds: [kind], name, sinceMs: history.now() - spanMs };
  const { startMs, stepMs, steps, subjects } = await queryTimeSeries(history, query);
  const curves = subjects.find((subject) => subject.stack === stack)?.curves ?? [];
  const means = new Map(curves.map((curve) => [curve.measure, curve.means]));
  const points = Array.from({ length: steps }, (_, step) =>
    pointOf(
      (startMs + step * stepMs) / 1_000,
      (measure) => means.get(measure)?.[step] ?? Number.NaN,
    ),
  );
  // Every reading includes `restarts`, even if no task was measured.
  const hasReading = ({ restarts }: MetricsPoint): boolean => !Number.isNaN(restarts);
  return {
    stepSeconds: stepMs / 1_000,
    points: points.slice(points.findIndex(hasReading), points.findLastIndex(hasReading) + 1),
  };
}

function pointOf(time: number, meanOf: (measure: MetricName) => number): MetricsPoint {
  const traffic = {
    requestsPerSecond: meanOf("requests"),
    errorsPerSecond: meanOf("errors"),
    latencyMs: meanOf("latency"),
  };
  return {
    time,
    usage: {
      cpus: meanOf("cpu"),
      memoryBytes: meanOf("memory"),
      receivedBytesPerSecond: meanOf("received"),
      sentBytesPerSecond: meanOf("sent"),
      connectionsPerSecond: meanOf("connections"),
    },
    measuredTasks: meanOf("tasks") - (meanOf("unmeasured") || 0),
    restarts: meanOf("restarts"),
    ...(Number.isNaN(meanOf("requests")) ? {} : { traffic }),
  };
}
