import { ClusterError } from "../../base/errors.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { daemonHas } from "../../client/connection/daemon-features.ts";

/** Throws if the daemon is too old to turn on the encryption of these networks, and would deploy without it. */
export async function requireSwitch(client: ApiClient, [name]: readonly string[]): Promise<void> {
  if (name === undefined || (await daemonHas(client, "private-traffic"))) return;
  throw new ClusterError(
    "FAILED_PRECONDITION",
    `network ${name} exists without encryption, and the daemon at ${client.host} cannot change that: upgrade the swarm first`,
  );
}
