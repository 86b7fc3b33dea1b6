import type { Measure } from "../../api/syntax/measures.ts";
import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { CurvesJson, SubjectCurvesJson } from "../../api/wire/history.ts";
import type {
  ClusterMetricsJson,
  NodeMetricsJson,
  ServiceMetricsJson,
} from "../../api/wire/metrics.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { invalid } from "../../project/values/values.ts";
import { timeSeconds } from "../input/times.ts";
import { localTime, zonedTime } from "../text/local-time.ts";
import type { Selection } from "./selection.ts";
import type { TopColumn } from "./table.ts";

/** The fields of the columns that the record cannot fill. */
const unrecorded = ["State", "Cores", "MemPerc"];
const finestStepSeconds = 10;
/** More than the subjects of a step can need. */
const pagesMax = 50;

/** Parses `--at` as seconds since 1970. */
export function momentOf(text: string, { view }: Selection, nowMs: number): number {
  const seconds = timeSeconds("--at", text, nowMs);
  if (seconds > nowMs / 1_000)
    throw invalid("--at", text, `a time before now, ${zonedTime(nowMs)}`);
  if (view !== "tasks") return seconds;
  throw invalidArgument(
    "the past of single tasks is not recorded; --at works with skep top services and skep top nodes",
  );
}

/** The recorded step that contains a moment, and a line that names it. Throws NOT_FOUND for a gap. */
export async function fetchPast(
  client: Pick<ApiClient, "swarm">,
  selection: Selection,
  seconds: number,
): Promise<{ metrics: ClusterMetricsJson; heading: string }> {
  let step = await fetchStep(client, seconds);
  // The present step may have no reading yet.
  if (step.Subjects.length === 0 && Date.now() / 1_000 - seconds < finestStepSeconds) {
    step = await fetchStep(client, seconds - finestStepSeconds);
  }
  return pastOf(step, selection, seconds);
}

/** Pure: the result of `fetchPast`. */
function pastOf(
  { Subjects, Times, StepSeconds }: CurvesJson,
  selection: Selection,
  seconds: number,
) {
  const at = zonedTime(seconds * 1_000);
  if (Subjects.length === 0) {
    const text = `nothing is recorded for ${at}; the record has the last 30 days, except for times without a leader of version ${firstVersion("history")} or later`;
    throw new ClusterError("NOT_FOUND", text);
  }
  const named = (kind: "service" | "node"): SubjectCurvesJson[] => {
    const name = selection[kind];
    const found = Subjects.filter(
      ({ Kind, Name }) => Kind === kind && (name === "" || Name === name),
    );
    if (name === "" || found.length > 0) return found;
    throw new ClusterError(
      "NOT_FOUND",
      `no ${kind} with the full name ${name} is recorded for ${at}`,
    );
  };
  const { service, node, view } = selection;
  if ((view === "nodes" || node !== "") && !Subjects.some(({ Kind }) => Kind === "node")) {
    const text = `no node can be shown for ${at}; the metrics of nodes need the right "read"`;
    throw new ClusterError("NOT_FOUND", text);
  }
  const nodes = named("node");
  const services = named("service").filter(({ Nodes }) => node === "" || Nodes.includes(node));
  const hosts = nodes.filter(
    ({ Name }) => service === "" || services.some(({ Nodes }) => Nodes.includes(Name)),
  );
  const startMs = (Times[0] ?? seconds) * 1_000;
  const whole = (view === "nodes" ? service : node) === "" ? "" : `, of all tasks of these ${view}`;
  return {
    metrics: {
      Services: services.map(serviceRow),
      Nodes: hosts.map(nodeRow),
      Tasks: [],
      OmittedTasks: 0,
    },
    heading: `Means from ${localTime(startMs)} to ${zonedTime(startMs + StepSeconds * 1_000)}${whole}`,
  };
}

/** A table leaves out what is not recorded. Templates still find those fields. */
export function pastColumns(columns: readonly TopColumn[], isTable: boolean): TopColumn[] {
  return columns.flatMap((column) => {
    if (!unrecorded.includes(column.field)) return column;
    return isTable ? [] : { ...column, text: () => "-" };
  });
}

async function fetchStep(client: Pick<ApiClient, "swarm">, seconds: number): Promise<CurvesJson> {
  // An end of 0 would mean now.
  const since = Math.max(1, Math.floor(seconds));
  const query = { since, until: since, points: 1, kind: "service,node" };
  let step = await client.swarm.curves(query).catch((cause: unknown) => {
    if (!hasReason(cause, "unknown-route")) throw cause;
    throw new ClusterError(
      "UNIMPLEMENTED",
      `this daemon records no past: --at needs skepd ${firstVersion("history")} or later`,
      { cause },
    );
  });
  for (let page = 1; step.Next !== undefined && page < pagesMax; page += 1) {
    const next = await client.swarm.curves({ ...query, after: step.Next });
    step = { ...next, Subjects: [...step.Subjects, ...next.Subjects] };
  }
  return step;
}

function meansOf({ Curves }: SubjectCurvesJson): (measure: Measure) => number | null {
  return (measure) => Curves[measure]?.Mean[0] ?? null;
}

function serviceRow(subject: SubjectCurvesJson): ServiceMetricsJson {
  const of = meansOf(subject);
  const [CPUs, MemoryKills, Throttled, Share] = [
    of("cpu"),
    of("memoryKills"),
    of("throttled"),
    of("nearestLimit"),
  ];
  const RequestsPerSecond = of("requests");
  const wholeMs = (measure: Measure): number => Math.round(of(measure) ?? 0);
  return {
    ID: "",
    Name: subject.Name,
    RunningTasks: Math.round(of("tasks") ?? 0),
    MeasuredTasks: Math.round((of("tasks") ?? 0) - (of("unmeasured") ?? 0)),
    Restarts: Math.round(of("restarts") ?? 0),
    Usage:
      CPUs === null
        ? null
        : {
            CPUs,
            MemoryBytes: of("memory") ?? 0,
            ReceivedBytesPerSecond: of("received"),
            SentBytesPerSecond: of("sent"),
            ConnectionsPerSecond: of("connections"),
          },
    ...(MemoryKills ? { MemoryKills } : {}),
    ...(Throttled !== null && { Throttled }),
    ...(Share !== null && { NearestLimit: { Task: "", Share } }),
    ...(RequestsPerSecond !== null && {
      Traffic: {
        RequestsPerSecond,
        ErrorsPerSecond: of("errors") ?? 0,
        LatencyMs: of("latency"),
        ...(of("p95") !== null && {
          P50Ms: wholeMs("p50"),
          P95Ms: wholeMs("p95"),
          P99Ms: wholeMs("p99"),
        }),
      },
    }),
  };
}

function nodeRow(subject: SubjectCurvesJson): NodeMetricsJson {
  const of = meansOf(subject);
  return {
    ...serviceRow(subject),
    State: "",
    TotalCPUs: 0,
    TotalMemoryBytes: 0,
    Host: {
      CPU: of("hostCpu"),
      Steal: of("steal"),
      Load: of("load"),
      // Only the share is recorded, and only the share is shown.
      MemoryBytes: of("hostMemory"),
      MemoryTotalBytes: 1,
      Disk: of("disk"),
      DiskUsedBytes: null,
      DiskFreeBytes: of("diskFree"),
      CPUPressure: of("cpuPressure"),
      MemoryPressure: of("memoryPressure"),
      IOPressure: of("ioPressure"),
    },
  };
}
