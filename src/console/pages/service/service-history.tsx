import type { ResourcesJson } from "../../../api/wire/service.ts";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { TimelineCard } from "../timeline/timeline.tsx";

interface Props {
  readonly name: string;
  readonly title?: string;
  /** The service or task to read recent metrics from. Absent if the service was removed. */
  readonly task?: string | undefined;
  /** Per-task resource limits. */
  readonly limits?: ResourcesJson | undefined;
}

/** A service's metrics and timeline. These remain available after the service is removed. */
export function ServiceHistory({ name, title = "Metrics", task, limits = {} }: Props) {
  return (
    <>
      <RangeBar />
      <Charts
        title={title}
        source={{ kind: "service", name, ...(task && { task }) }}
        panels={panels.service}
        marks={useMarks({ service: name })}
        limits={{ cpu: (limits.NanoCPUs ?? 0) / 1e9, memory: limits.MemoryBytes ?? 0 }}
      />
      <TimelineCard service={name} />
    </>
  );
}
