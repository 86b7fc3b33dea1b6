import { addressOf, macOf } from "../../base/ip.ts";
import { egressPort, type HostNames, networkPort } from "../../network/names.ts";
import { type BridgePort, linkLocalOf } from "../../network/walls/source-rules.ts";
import { egressAddress6 } from "./bridge-addresses6.ts";
import type { Attachment, OverlayNetwork, SandboxRecord } from "./network-state.ts";

/** A sandbox, and whether it may send with any source. */
export type Sender<Known = SandboxRecord> = Known & { readonly isRouter: boolean };

/**
 * Pure: the ports of an overlay network's bridge. A program that is bound to one address sends with it on all links, so
 * each port has all addresses of its container; the subnets of overlay networks never overlap. The ingress network is
 * shared by all stacks, and has neither this exception nor that for routers.
 */
export function networkPorts(
  network: Pick<OverlayNetwork, "id" | "ingress">,
  senders: readonly Sender<Pick<SandboxRecord, "attachments">>[],
): BridgePort[] {
  return senders.flatMap(({ attachments, isRouter }) => {
    const own = attachments.find(({ networkId }) => networkId === network.id);
    if (own === undefined) return [];
    const mac = macOf(own.address);
    const hasLinkLocal = !network.ingress || own.address6 !== undefined;
    const addresses = [
      ...(network.ingress ? [own] : attachments).flatMap(assignedAddresses),
      ...(own.options?.linkLocalIps ?? []),
      ...(hasLinkLocal ? [linkLocalOf(mac)] : []),
    ];
    return {
      link: networkPort(own.address),
      mac,
      addresses,
      isRouter: isRouter && !network.ingress,
    };
  });
}

/** Pure: the ports of the egress bridge. */
export function egressPorts(names: HostNames, senders: readonly Sender[]): BridgePort[] {
  return senders.flatMap((sender) => {
    const { bridgeAddress, isRouter } = sender;
    if (bridgeAddress === "") return [];
    const mac = macOf(bridgeAddress);
    const address6 = egressAddress6(names, sender);
    const addresses = [bridgeAddress, ...(address6 ? [address6, linkLocalOf(mac)] : [])];
    return { link: egressPort(names, bridgeAddress), mac, addresses, isRouter };
  });
}

function assignedAddresses({ address, address6 }: Attachment): string[] {
  return (address6 === undefined ? [address] : [address, address6]).map(addressOf);
}
