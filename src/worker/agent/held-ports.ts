import type { HeldPort } from "../../gen/skep/HeldPort.ts";
import { hostListeners, type Listener } from "../../network/ports/listeners.ts";
import { planHolders } from "../../overlay/host/held-ports.ts";

/** The list is limited because every manager stores it. Additional ports appear only in the node's log. */
const reportedMax = 100;

/** The programs of this host that would keep these ports, such as "80/tcp", if a service published them now. */
export async function findHeldPorts(ports: readonly string[]): Promise<HeldPort[]> {
  const find = async (withPrograms: boolean) =>
    planHolders(await hostListeners(withPrograms), new Set(ports), {
      published: new Set(),
      holders: [],
    });
  if (ports.length === 0 || (await find(false)).length === 0) return [];
  return describeHeldPorts(await find(true));
}

/** Pure: lists the host's programs that already listen on published ports, for the node's description. */
export function describeHeldPorts(holders: readonly Listener[]): HeldPort[] {
  return holders.slice(0, reportedMax).map(({ protocol, port, address, program }) => ({
    port: `${port}/${protocol}`,
    address: address === "*" || address === "0.0.0.0" ? "" : address,
    program,
  }));
}
