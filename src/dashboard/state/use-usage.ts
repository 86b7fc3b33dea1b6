import { useMemo } from "preact/hooks";
import type { NodeMetricsJson, TrafficJson, UsageJson } from "../../api/wire/metrics.ts";
import { api } from "../api/daemon.ts";
import { usePolled } from "./use-polled.ts";

/** What the tasks of each node and each service use, by its ID. Null or missing without a measurement. */
export type UsageById = ReadonlyMap<string, UsageJson | null>;

/** The requests of each service that has a route, by its ID. */
export type TrafficById = ReadonlyMap<string, TrafficJson>;

/** The latest measurements. They are empty while they cannot be read, as with dockerd. */
export function useUsage(): {
  readonly usage: UsageById;
  readonly traffic: TrafficById;
  readonly hosts: ReadonlyMap<string, NodeMetricsJson>;
} {
  const { value, error } = usePolled(api.swarm.metrics, [{ tasks: false }], 5000);
  return useMemo(() => {
    const { Nodes = [], Services = [] } = (error === undefined && value) || {};
    const rows = [...Nodes, ...Services];
    return {
      hosts: new Map(Nodes.map((node) => [node.ID, node])),
      usage: new Map(rows.map(({ ID, Usage }) => [ID, Usage])),
      traffic: new Map(
        rows.flatMap(({ ID, Traffic }) => (Traffic ? [[ID, Traffic] as const] : [])),
      ),
    };
  }, [value, error]);
}
