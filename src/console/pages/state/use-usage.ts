import { useMemo } from "preact/hooks";
import type { NodeMetricsJson, ServiceMetricsJson, UsageJson } from "../../../api/wire/metrics.ts";
import { api } from "../api/daemon.ts";
import { usePolled } from "./use-polled.ts";

/** The resource usage of tasks, by node or service ID. Null or missing if there is no sample. */
export type UsageById = ReadonlyMap<string, UsageJson | null>;

export interface LatestMetrics {
  readonly usage: UsageById;
  readonly services: ReadonlyMap<string, ServiceMetricsJson>;
  readonly hosts: ReadonlyMap<string, NodeMetricsJson>;
  /** Why the maps are empty, unless the user only lacks the right to read them. */
  readonly error: string | undefined;
}

/** Polls the latest metrics. The maps are empty if metrics are unavailable. */
export function useUsage(): LatestMetrics {
  const { value, error, isForbidden } = usePolled(api.swarm.metrics, [{ tasks: false }], 5000);
  return useMemo(() => {
    const current = error === undefined ? value : undefined;
    const { Nodes = [], Services = [] } = current ?? {};
    const rows = [...Nodes, ...Services];
    return {
      hosts: new Map(Nodes.map((node) => [node.ID, node])),
      usage: new Map(rows.map(({ ID, Usage }) => [ID, Usage])),
      services: new Map(Services.map((service) => [service.ID, service])),
      error: isForbidden ? undefined : error,
    };
  }, [value, error]);
}
