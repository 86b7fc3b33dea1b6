import type { ClusterMetricsJson } from "../../api/wire/metrics.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import type { Selection } from "./selection.ts";

/** The query for the values that a selection needs. */
export function queryOf({ view, service, node }: Selection) {
  return { service, node, tasks: view === "tasks" };
}

/** Requests the current values. Resolves with undefined when `signal` is aborted first. */
export async function fetchMetrics(
  client: ApiClient,
  selection: Selection,
  signal: AbortSignal,
): Promise<ClusterMetricsJson | undefined> {
  try {
    return await client.swarm.metrics({ ...queryOf(selection), signal });
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}
