import { failedPrecondition } from "../../base/errors.ts";
import type { ApiClient } from "./client.ts";

/**
 * Throws FAILED_PRECONDITION unless the daemon is Skep's. dockerd accepts labels and fields that it does not know, and
 * ignores them, so a request that relies on one must check first. `what` names the option or setting.
 */
export async function requireSkepd(client: ApiClient, what: string): Promise<void> {
  const { headers } = (await client.system.ping()).resume();
  if (headers["skep-features"] !== undefined) return;
  throw failedPrecondition(
    `the daemon at ${client.host} is not Skep's, and would ignore ${what}; connect to a host that runs skepd`,
  );
}
