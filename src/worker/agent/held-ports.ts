import { defined } from "../../base/defined.ts";
import { isLoopback } from "../../base/ip.ts";
import type { HeldPort } from "../../gen/skep/HeldPort.ts";
import type { HostAddresses } from "../../gen/skep/HostAddresses.ts";
import { hostAddressesMax } from "../../model/networks/service-ports.ts";
import { hostAddresses, isForContainers } from "../../network/ports/host-addresses.ts";
import { hostListeners, type Listener } from "../../network/ports/listeners.ts";
import { planHolders, servedPorts } from "../../overlay/host/held-ports.ts";

/** The list is limited because every manager stores it. Additional ports appear only in the node's log. */
const reportedMax = 100;

/**
 * Finds the host processes that would conflict with these ports, such as "127.0.0.1:80/tcp", if they were published
 * now.
 */
export async function findHeldPorts(ports: readonly string[]): Promise<HeldPort[]> {
  const find = async ({ withPrograms }: { withPrograms: boolean }) =>
    planHolders(await hostListeners(withPrograms), servedPorts(ports), {
      published: new Set(),
      holders: [],
    });
  if (ports.length === 0) return [];
  // Look up the programs behind the sockets only if there is a conflict.
  const conflicts = await find({ withPrograms: false });
  if (conflicts.length === 0) return [];
  return describeHeldPorts(await find({ withPrograms: true }));
}

/** Lists the host's programs that already listen on published ports, for the node's description. */
export function describeHeldPorts(holders: readonly Listener[]): HeldPort[] {
  return holders.slice(0, reportedMax).map(({ protocol, port, address, program }) => ({
    port: `${port}/${protocol}`,
    address: address === "*" || address === "0.0.0.0" ? "" : address,
    program,
  }));
}

/**
 * The addresses to which services can bind ports, for the node description. Omits container bridges, which change too
 * often.
 */
export function describeAddresses(defaultIp?: string): HostAddresses {
  const ips = hostAddresses((link) => !isForContainers(link)).filter((ip) => !isLoopback(ip));
  return { ips: ips.slice(0, hostAddressesMax), ...defined({ defaultIp }) };
}
