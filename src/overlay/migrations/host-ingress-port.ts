import { tryIn } from "../../network/kernel/commands.ts";
import type { HostNames } from "../../network/names.ts";

/**
 * Version 0.1.0 made the host a port of the ingress network's bridge, with the node's address on that network. Removes
 * that link if it exists, which ends its connections. Published ports return with the first state of the networks.
 */
export async function removeHostIngressPort({ linkPrefix }: HostNames): Promise<void> {
  await tryIn(undefined, "ip", ["link", "del", `${linkPrefix}in`]);
}
