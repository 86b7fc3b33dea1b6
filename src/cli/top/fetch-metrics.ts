import type { ClusterMetricsJson } from "../../api/wire/metrics.ts";
import { ClusterError } from "../../base/errors.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { hasReason } from "../../client/routes/api-error.ts";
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
    if (!hasReason(error, "unknown-route")) throw error;
    const text = "this daemon has no metrics of the cluster: skep top needs a current skepd";
    throw new ClusterError("UNIMPLEMENTED", text, { cause: error });
  }
}
