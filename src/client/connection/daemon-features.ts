import { ClusterError } from "../../base/errors.ts";
import type { ApiClient } from "./client.ts";

/** Whether the daemon has a feature of `model/features`. A dockerd has none. */
export async function daemonHas(client: ApiClient, feature: string): Promise<boolean> {
  const { headers } = (await client.system.ping()).resume();
  return String(headers["skep-features"]).split(",").includes(feature);
}

/** Throws FAILED_PRECONDITION with this text unless the daemon has the feature. */
export async function requireFeature(client: ApiClient, name: string, text: string): Promise<void> {
  if (!(await daemonHas(client, name))) throw new ClusterError("FAILED_PRECONDITION", text);
}
