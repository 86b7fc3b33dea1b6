import { outboundAddress } from "../network/ipv6-only/plan-outbound.ts";
import { type BridgePort, linkLocalOf } from "../network/isolation/source-rules.ts";
import type { LocalSandbox } from "./local-state.ts";

/**
 * A sandbox's bridge ports with their allowed source addresses, for anti-spoofing. Connections keep their source when
 * the default route changes, and replies follow that route, so every port allows all of the container's bridge
 * addresses. For a task, that includes a non-empty `egressAddress`.
 */
export function localPorts(
  { endpoints, blocksMetadata = false }: Pick<LocalSandbox, "endpoints" | "blocksMetadata">,
  egressAddress: string,
  isRouter: boolean,
  isIpv6Only = false,
): BridgePort[] {
  // Macvlan and ipvlan endpoints have no bridge port.
  const bridged = endpoints.filter(({ port }) => port !== "");
  const assigned = [
    ...bridged.flatMap(({ address, address6 = "" }) => [address, address6]),
    ...(isIpv6Only ? bridged.map(({ address }) => outboundAddress(address)) : []),
    egressAddress,
  ].filter((ip) => ip !== "");
  return bridged.map(({ port, mac, options }) => ({
    link: port,
    mac,
    addresses: [...assigned, ...(options?.linkLocalIps ?? []), linkLocalOf(mac)],
    isRouter,
    blocksMetadata,
  }));
}
