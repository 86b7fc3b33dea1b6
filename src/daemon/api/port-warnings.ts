import { hostname } from "node:os";
import { portName } from "../../api/syntax/port-addresses/port-uses.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import { heldPortNote } from "../../model/held-port-note.ts";
import { isBound, portUseOf } from "../../model/networks/service-ports.ts";
import type { Backend } from "../../rest/backend.ts";
import { findHeldPorts } from "../../worker/agent/held-ports.ts";

/** Warns about host processes on any node that already listen on ports that a service is about to publish. */
export async function portWarnings(
  configs: readonly PortConfig[],
  cluster: Pick<Backend["cluster"], "checkNetwork">,
): Promise<string[]> {
  const ports = configs
    .filter(({ publishMode, publishedPort }) => publishMode === "INGRESS" && publishedPort !== 0)
    .map((port) => portName(portUseOf(port)));
  if (ports.length === 0) return [];
  // This host is also examined directly, because the leader may be busy with another check.
  const [clusterScan, heldLocally] = await Promise.all([
    cluster.checkNetwork({ ports }).catch(() => undefined),
    findHeldPorts(ports),
  ]);
  if (clusterScan !== undefined && clusterScan.warnings.length > 0) return clusterScan.warnings;
  return heldLocally.length === 0
    ? []
    : [heldPortNote(heldLocally.map((port) => ({ ...port, node: hostname() })))];
}

/** Each node has its own option `ip`, so a port without an address may be closed here and open elsewhere. */
export function defaultAddressWarnings(
  configs: readonly PortConfig[],
  hostIp: string | undefined,
): string[] {
  if (hostIp === undefined || configs.every(isBound)) return [];
  return [
    `${hostname()} serves ports without an address on ${hostIp} only (option --ip), and nodes without that option on all addresses: give the port an address to decide it for all nodes`,
  ];
}
