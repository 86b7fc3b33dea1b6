import type { SubjectKind } from "../../api/syntax/measures.ts";
import type { CurvesJson } from "../../api/wire/history.ts";
import type { CurveJson, MetricsHistoryJson } from "../../api/wire/metrics.ts";
import type { Period } from "../navigation/range.ts";

/** Pure: a part of the leader's last hour, which is all that is known of single tasks, and all that older leaders know. */
export function lastHourCurves(
  history: MetricsHistoryJson,
  Kind: SubjectKind,
  { since, until = Infinity }: Period,
): CurvesJson {
  const { Times, StepSeconds, Traffic } = history;
  const isShown = Times.map((time) => time >= since && time <= until);
  const both = (curve: CurveJson = []) => {
    const Mean = curve.filter((_, at) => isShown[at]);
    return { Mean, Peak: Mean };
  };
  const Curves = {
    cpu: both(history.CPUs),
    memory: both(history.MemoryBytes),
    received: both(history.ReceivedBytesPerSecond),
    sent: both(history.SentBytesPerSecond),
    connections: both(history.ConnectionsPerSecond),
    tasks: both(history.MeasuredTasks),
    restarts: both(history.Restarts),
    requests: both(Traffic?.RequestsPerSecond),
    errors: both(Traffic?.ErrorsPerSecond),
    latency: both(Traffic?.LatencyMs),
  };
  return {
    StepSeconds,
    Times: Times.filter((_, at) => isShown[at]),
    Subjects: [{ Kind, Name: "", Stack: "", Services: [], Nodes: [], Curves }],
    OmittedSubjects: 0,
  };
}
