import type { Ref } from "../../client/routes/api.ts";
import { api } from "../api/daemon.ts";
import "uplot/dist/uPlot.min.css";
import "./metrics.css";
import { useState } from "preact/hooks";
import type { ResourcesJson } from "../../api/wire/service.ts";
import { formatMemory } from "../../base/size.ts";
import { Card, Empty, Problem } from "../components/page.tsx";
import { usePolled } from "../state/use-polled.ts";
import { Chart, type Unit } from "./chart.tsx";

const powersOfTwo = Array.from({ length: 50 }, (_, exponent) => 2 ** exponent);
const cores: Unit = { format: (value) => `${rounded(value * 100)}%`, top: 0.04 };
const bytes: Unit = { format: formatMemory, top: 2 ** 20, steps: powersOfTwo };
const traffic: Unit = {
  format: (value) => `${formatMemory(Math.round(value))}/s`,
  top: 1024,
  steps: powersOfTwo,
};
const rate: Unit = { format: (value) => `${rounded(value)}/s`, top: 1 };
const latency: Unit = { format: (value) => `${rounded(value)} ms`, top: 10 };
const count: Unit = { format: String, top: 2, steps: powersOfTwo };

interface Props {
  readonly source: Ref<"services" | "tasks" | "nodes">;
  readonly title?: string;
  /** Those of one task. */
  readonly limits?: ResourcesJson | undefined;
}

/** The curves of a service, node or task. */
export function Metrics({ source, title = "Metrics", limits = {} }: Props) {
  const [seconds, setSeconds] = useState("900");
  const { value, error } = usePolled(api[source.kind].metrics, [source.id, { seconds }]);
  const times = value?.Times ?? [];
  // The curves are sums, so the limit is that of all measured tasks together.
  const limit = (ofOne = 0) =>
    ofOne > 0 && {
      limit: (value?.MeasuredTasks ?? []).map((tasks) => (tasks ? tasks * ofOne : null)),
    };
  const period = (
    <select
      aria-label="Period"
      value={seconds}
      onChange={(event) => setSeconds(event.currentTarget.value)}
    >
      <option value="300">5 minutes</option>
      <option value="900">15 minutes</option>
      <option value="3600">1 hour</option>
    </select>
  );
  return (
    <Card title={title} actions={period}>
      <Problem error={error && `The metrics cannot be read: ${error}`} />
      {!error && times.length === 0 && (
        <Empty>There are no measurements yet. Running tasks are measured every few seconds.</Empty>
      )}
      {value && times.length > 0 && (
        <div class="charts">
          {value.Traffic && (
            <>
              <Chart
                title="Requests"
                unit={rate}
                times={times}
                curves={{
                  all: value.Traffic.RequestsPerSecond,
                  "5xx": value.Traffic.ErrorsPerSecond,
                }}
                warns
              />
              <Chart
                title="Latency"
                unit={latency}
                times={times}
                curves={{ mean: value.Traffic.LatencyMs }}
              />
            </>
          )}
          <Chart
            title="CPU"
            unit={cores}
            times={times}
            curves={{ "of a core": value.CPUs, ...limit((limits.NanoCPUs ?? 0) / 1e9) }}
            warns
          />
          <Chart
            title="Memory"
            unit={bytes}
            times={times}
            curves={{ used: value.MemoryBytes, ...limit(limits.MemoryBytes) }}
            warns
          />
          <Chart
            title="Network"
            unit={traffic}
            times={times}
            curves={{ in: value.ReceivedBytesPerSecond, out: value.SentBytesPerSecond }}
          />
          <Chart
            title="Connections"
            unit={rate}
            times={times}
            curves={{ new: value.ConnectionsPerSecond }}
          />
          <Chart
            title="Tasks"
            unit={count}
            times={times}
            curves={{ measured: value.MeasuredTasks }}
          />
          <Chart
            title="Restarts"
            unit={count}
            times={times}
            curves={{ "in an hour": value.Restarts }}
          />
        </div>
      )}
    </Card>
  );
}

function rounded(value: number): number {
  return Number(value.toFixed(value < 10 ? 2 : 1));
}
