import { useMemo } from "preact/hooks";
import type { ClusterMetricsJson, UsageJson } from "../../rest/wire/metrics.ts";
import { usePolled } from "./use-polled.ts";

/** What the tasks of each node and each service use, by its ID. Null or missing without a measurement. */
export type UsageById = ReadonlyMap<string, UsageJson | null>;

/** The latest measurements. They are empty while they cannot be read, as with dockerd. */
export function useUsage(): UsageById {
  const { value, error } = usePolled<ClusterMetricsJson>("/swarm/metrics?tasks=false", 5000);
  return useMemo(() => {
    const rows = value && error === undefined ? [...value.Nodes, ...value.Services] : [];
    return new Map(rows.map(({ ID, Usage }) => [ID, Usage]));
  }, [value, error]);
}
