import type { OutboundOptions } from "../network/ipv6-only/outbound-ipv6.ts";
import type { MetadataOptions } from "../network/isolation/metadata-rules.ts";
import type { RouterOptions } from "../network/isolation/source-guard.ts";
import type { Ipv6Options } from "../network/ports/ipv6-options.ts";
import type { PortProtocol } from "../network/ports/port-protocol.ts";
import type { FastPathOptions } from "./fast-path/loaded-programs.ts";

export interface OverlayOptions
  extends Ipv6Options,
    FastPathOptions,
    RouterOptions,
    MetadataOptions,
    OutboundOptions {
  /** Folder for state that is lost at a reboot: namespaces and the records of sandboxes. */
  readonly execRoot: string;
  /** Unique per daemon on this machine; its first six letters and digits are part of the names of links. */
  readonly instance: string;
  /** Subnet of the egress bridge; "" chooses one that overlaps no route of the host. */
  readonly bridgeSubnet: string;
  /** File that keeps the chosen subnet across reboots; without it, the subnet is not kept. */
  readonly bridgeSubnetFile?: string;
  /** The address to which other nodes send VXLAN traffic for this node; read at each use, "" while unknown. */
  readonly dataPathAddress: () => string;
  /** Syncs the firewall rules that block containers from the nodes' VXLAN port. Must not reject. */
  readonly closeVxlanPort?: () => Promise<void>;
  /** Whether a standalone container has published this port of the node; read at each use. */
  readonly isPortHeld?: (protocol: PortProtocol, port: number, hostIp?: string) => boolean;
  /** The host IP for published ports that specify none; all addresses if absent. */
  readonly defaultHostIp?: string | undefined;
  /** The addresses at which tasks reach their host. Defaults to the egress bridge's address. */
  readonly hostGatewayIps?: readonly string[];
  /** The highest MTU of the egress bridge. */
  readonly mtuMax?: number | undefined;
  /** Path of the user namespace that owns the sandboxes; the host's when absent. */
  readonly userNamespace?: string | undefined;
}
