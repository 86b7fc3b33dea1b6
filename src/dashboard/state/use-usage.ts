import { useMemo } from "preact/hooks";
import type { TrafficJson, UsageJson } from "../../api/wire/metrics.ts";
import { api } from "../api/daemon.ts";
import { usePolled } from "./use-polled.ts";

/** What the tasks of each node and each service use, by its ID. Null or missing without a measurement. */
export type UsageById = ReadonlyMap<string, UsageJson | null>;

/** The requests of each service that has a route, by its ID. */
export type TrafficById = ReadonlyMap<string, TrafficJson>;

/** The latest measurements. They are empty while they cannot be read, as with dockerd. */
export function useUsage(): { readonly usage: UsageById; readonly traffic: TrafficById } {
  const { value, error } = usePolled(api.swarm.metrics, [{ tasks: false }], 5000);
  return useMemo(() => {
    const rows = value && error === undefined ? [...value.Nodes, ...value.Services] : [];
    return {
      usage: new Map(rows.map(({ ID, Usage }) => [ID, Usage])),
      traffic: new Map(
        rows.flatMap(({ ID, Traffic }) => (Traffic ? [[ID, Traffic] as const] : [])),
      ),
    };
  }, [value, error]);
}
