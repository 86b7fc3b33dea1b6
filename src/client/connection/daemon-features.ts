import type { ApiClient } from "./client.ts";

/** Whether the daemon has a feature of `model/features`. A dockerd has none. */
export async function daemonHas(client: ApiClient, feature: string): Promise<boolean> {
  const { headers } = (await client.system.ping()).resume();
  return String(headers["skep-features"]).split(",").includes(feature);
}
