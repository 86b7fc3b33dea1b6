import { useMemo } from "preact/hooks";
import type { NodeMetricsJson, ServiceMetricsJson, UsageJson } from "../../api/wire/metrics.ts";
import { api } from "../api/daemon.ts";
import { usePolled } from "./use-polled.ts";

/** What the tasks of each node and each service use, by its ID. Null or missing without a measurement. */
export type UsageById = ReadonlyMap<string, UsageJson | null>;

export interface Measured {
  readonly usage: UsageById;
  readonly services: ReadonlyMap<string, ServiceMetricsJson>;
  readonly hosts: ReadonlyMap<string, NodeMetricsJson>;
}

/** The latest measurements. They are empty while they cannot be read, as with dockerd. */
export function useUsage(): Measured {
  const { value, error } = usePolled(api.swarm.metrics, [{ tasks: false }], 5000);
  return useMemo(() => {
    const { Nodes = [], Services = [] } = (error === undefined && value) || {};
    const rows = [...Nodes, ...Services];
    return {
      hosts: new Map(Nodes.map((node) => [node.ID, node])),
      usage: new Map(rows.map(({ ID, Usage }) => [ID, Usage])),
      services: new Map(Services.map((service) => [service.ID, service])),
    };
  }, [value, error]);
}
