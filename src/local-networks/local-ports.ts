import { type BridgePort, linkLocalOf } from "../network/walls/source-rules.ts";
import type { LocalSandbox } from "./local-state.ts";

/**
 * Pure: a sandbox's ports on the host's bridges. Connections keep their source when the default route changes, and
 * replies follow that route, so each port has the container's addresses on all of these bridges. For a task, they
 * include its `egressAddress`, unless that is "".
 */
export function localPorts(
  { endpoints }: Pick<LocalSandbox, "endpoints">,
  egressAddress: string,
  isRouter: boolean,
): BridgePort[] {
  const bridged = endpoints.filter(({ port }) => port !== "");
  const assigned = [
    ...bridged.flatMap(({ address, address6 = "" }) => [address, address6]),
    egressAddress,
  ].filter((ip) => ip !== "");
  return bridged.map(({ port, mac, options }) => ({
    link: port,
    mac,
    addresses: [...assigned, ...(options?.linkLocalIps ?? []), linkLocalOf(mac)],
    isRouter,
  }));
}
