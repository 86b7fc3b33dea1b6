import { addressOf, macOf } from "../../base/ip.ts";
import { outboundAddress } from "../../network/ipv6-only/plan-outbound.ts";
import { type BridgePort, linkLocalOf } from "../../network/isolation/source-rules.ts";
import { egressPort, type HostNames, networkPort } from "../../network/names.ts";
import { egressAddress6 } from "./bridge-addresses6.ts";
import type { Attachment, OverlayNetwork, SandboxRecord } from "./network-state.ts";

/** A sandbox, and whether it is a router, which is exempt from source address checks. */
export type Sender<Base = SandboxRecord> = Base & { readonly isRouter: boolean };

/**
 * The ports of an overlay network's bridge, with their allowed source addresses. A socket bound to one address uses it
 * on every link, so each port allows all addresses of its container; overlay subnets never overlap. The ingress network
 * is shared by all stacks, so it allows only the port's own address, even for routers.
 */
export function networkPorts(
  network: Pick<OverlayNetwork, "id" | "ingress">,
  senders: readonly Sender<Pick<SandboxRecord, "attachments">>[],
): BridgePort[] {
  return senders.flatMap(({ attachments, isRouter }) => {
    const attachment = attachments.find(({ networkId }) => networkId === network.id);
    if (attachment === undefined) return [];
    const mac = macOf(attachment.address);
    const hasLinkLocal = !network.ingress || attachment.address6 !== undefined;
    const addresses = [
      ...(network.ingress ? [attachment] : attachments).flatMap(assignedAddresses),
      ...(attachment.options?.linkLocalIps ?? []),
      ...(hasLinkLocal ? [linkLocalOf(mac)] : []),
    ];
    return {
      link: networkPort(attachment.address),
      mac,
      addresses,
      isRouter: isRouter && !network.ingress,
    };
  });
}

/** The ports of the egress bridge. */
export function egressPorts(
  names: HostNames,
  senders: readonly Sender[],
  isIpv6Only = false,
): BridgePort[] {
  return senders.flatMap((sender) => {
    const { bridgeAddress, isRouter, blocksMetadata = false } = sender;
    if (bridgeAddress === "") return [];
    const mac = macOf(bridgeAddress);
    const ipv6 = [
      egressAddress6(names, sender) ?? [],
      isIpv6Only && sender.external ? outboundAddress(bridgeAddress) : [],
    ].flat();
    const addresses = [bridgeAddress, ...ipv6, ...(ipv6.length > 0 ? [linkLocalOf(mac)] : [])];
    return { link: egressPort(names, bridgeAddress), mac, addresses, isRouter, blocksMetadata };
  });
}

function assignedAddresses({ address, address6 }: Attachment): string[] {
  return (address6 === undefined ? [address] : [address, address6]).map(addressOf);
}
