import type { OutboundLink } from "../../network/ipv6-only/plan-outbound.ts";
import { ipBatch } from "../../network/kernel/commands.ts";
import { enableIpv6 } from "../../network/kernel/ipv6-links.ts";
import type { HostNames } from "../../network/names.ts";
import { egressAddress6, egressGateway6 } from "../state/bridge-addresses6.ts";
import type { SandboxRecord } from "../state/network-state.ts";

/** Gives a task on a dual-stack network its IPv6 default route, over its last link. Does nothing for other tasks. */
export async function addIpv6Egress(
  namespacePath: string,
  record: SandboxRecord,
  names: HostNames,
): Promise<void> {
  const address = egressAddress6(names, record);
  if (address === undefined) return;
  const link = `eth${record.attachments.length}`;
  enableIpv6(namespacePath, link);
  await ipBatch(namespacePath, [
    `addr add ${address}/64 dev ${link} nodad`,
    `route add ::/0 via ${egressGateway6(names)} dev ${link}`,
  ]);
}

/** The link by which a task reaches the outside; undefined if all of its networks are internal. */
export function outboundLinkOf(
  namespacePath: string,
  { external, attachments, bridgeAddress }: SandboxRecord,
  { bridge }: HostNames,
): OutboundLink | undefined {
  if (!external) return undefined;
  return { namespacePath, link: `eth${attachments.length}`, bridge, address: bridgeAddress };
}
