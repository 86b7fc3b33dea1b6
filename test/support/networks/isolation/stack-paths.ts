import { must } from "../../../../src/base/assert.ts";
import { macOf } from "../../../../src/base/ip.ts";
import { linkLocalOf } from "../../../../src/network/isolation/source-rules.ts";
import { networkPort } from "../../../../src/network/names.ts";
import { bridgeGateway } from "../../../../src/overlay/state/bridge-addresses.ts";
import { advertisement, arp, type End, sendDatagram, syn, tagged, udp, vxlan } from "./frames.ts";
import type { Link, Path, Place } from "./try-paths.ts";

/** A task with its links. */
export interface IsolatedTask extends Place {
  readonly id: string;
  readonly ingress: Link;
  readonly shared: Link;
  readonly inner: Link | undefined;
  readonly egress: Link;
}

/** The UDP ports that blue publishes: for everybody, and on loopback. */
export const published = { port: 8091, target: 7000 } as const;
export const bound = { port: 8093, target: 7003 } as const;
const unpublished = 7001;
/** Addresses that no task has. */
const stranger = { mac: "02:42:0a:62:00:fa", ip: "10.98.0.250", ip6: "fe80::250" } as const;

/** A command that gives a task a neighbour. Advertisements only change entries that exist. */
export function staleNeighbour({ namespace, shared }: IsolatedTask): string {
  return `nsenter --net=${namespace} ip neigh replace ${stranger.ip6} lladdr ${stranger.mac} dev ${shared.name} nud stale`;
}

/** The address `ip` behind the gateway of a link. */
export function byGateway(link: Link, ip?: string): End {
  const gateway = bridgeGateway(`${link.ip}/${link.prefix}`);
  return { mac: macOf(gateway), ip: ip ?? gateway };
}

/** The same end with its link-local IPv6 address. */
export function linkLocal({ mac }: End): End {
  return { mac, ip: linkLocalOf(mac) };
}

/** The paths from a task of red to one of blue. `vni` is that of blue's internal network. */
export function pathsBetween(
  red: IsolatedTask,
  blue: IsolatedTask,
  { vni, vxlanPort }: { readonly vni: number; readonly vxlanPort: number },
): Path[] {
  const paths: Path[] = [];
  const adder =
    (isOpen: boolean) =>
    (name: string, from: Path["from"], send: Path["send"], leaves?: string) => {
      const fullName = `${name}, from ${red.host.name} to ${blue.host.name}`;
      paths.push({ name: fullName, isOpen, from, send, ...(leaves && { leaves }) });
    };
  const [open, closed] = [adder(true), adder(false)];
  const datagram =
    (from: End, to: End, port: number = unpublished) =>
    (marker: string) =>
      udp(from, to, port, marker);
  const { ingress, shared, egress } = red;
  const inner = must(blue.inner, "blue's internal link");
  const node = byGateway(egress, blue.host.ip);

  open("a published port by the mesh", egress, datagram(egress, node, published.port));
  open("a published port on ingress", ingress, datagram(ingress, blue.ingress, published.target));
  open("a bound port by its address", blue.host, (marker) =>
    sendDatagram("127.0.0.1", bound.port, marker),
  );
  closed("a bound port on ingress", ingress, datagram(ingress, blue.ingress, bound.target));
  closed("a bound port by the mesh", egress, datagram(egress, node, bound.port));
  closed("another UDP port on ingress", ingress, datagram(ingress, blue.ingress));
  closed("a TCP port on ingress", ingress, (marker) =>
    syn(ingress, blue.ingress, published.target, marker),
  );
  closed("IPv6 on ingress", ingress, datagram(linkLocal(ingress), linkLocal(blue.ingress)));
  const behindIngress = { mac: blue.ingress.mac, ip: inner.ip };
  closed(
    "an internal address on ingress",
    ingress,
    datagram(ingress, behindIngress, published.target),
  );
  closed("an internal address by the node", egress, datagram(egress, byGateway(egress, inner.ip)));

  const wrapped = (marker: string) =>
    vxlan(vni, udp({ mac: stranger.mac, ip: "10.97.0.250" }, inner, unpublished, marker));
  const tunnelled = (to: End) => (marker: string) => udp(egress, to, vxlanPort, wrapped(marker));
  open("VXLAN of a node", red.host, (marker) =>
    sendDatagram(blue.host.ip, vxlanPort, wrapped(marker)),
  );
  closed("VXLAN to the node", egress, tunnelled(node));

  const otherIp = { mac: shared.mac, ip: stranger.ip };
  const forged = datagram(otherIp, blue.shared);
  open("the shared network", shared, datagram(shared, blue.shared));
  open("IPv6 on the shared network", shared, datagram(linkLocal(shared), linkLocal(blue.shared)));
  closed("another IP address", shared, forged);
  closed("another IP address behind a tag", shared, (marker) => tagged(forged(marker), 1));
  closed("another IP address behind two tags", shared, (marker) => tagged(forged(marker), 2));
  closed(
    "another IPv6 address",
    shared,
    datagram({ ...otherIp, ip: stranger.ip6 }, linkLocal(blue.shared)),
  );
  closed("another MAC address", shared, datagram({ ...stranger, ip: shared.ip }, blue.shared));
  if (red.host !== blue.host) return paths;

  closed("VXLAN to the gateway", egress, tunnelled(byGateway(egress)));
  closed(
    "VXLAN by broadcast",
    egress,
    tunnelled({ mac: "ff:ff:ff:ff:ff:ff", ip: "255.255.255.255" }),
  );
  closed("VXLAN past the bridge", egress, tunnelled({ ...node, mac: "01:80:c2:00:00:0e" }));
  closed("the egress bridge", egress, datagram(egress, blue.egress));
  closed(
    "the egress bridge by its gateway",
    egress,
    datagram(egress, byGateway(egress, blue.egress.ip)),
  );
  closed(
    "another address to the outside",
    egress,
    datagram({ ...egress, ip: blue.egress.ip }, node, published.port),
  );

  const entry = (ip: string) => `${ip} dev ${blue.shared.name} lladdr ${shared.mac}`;
  const claim = () => advertisement(linkLocal(shared), linkLocal(blue.shared), stranger.ip6);
  open("ARP", shared, () => arp(shared, blue.shared), entry(shared.ip));
  closed("ARP for another address", shared, () => arp(otherIp, blue.shared), entry(stranger.ip));
  closed("NDP for another address", shared, claim, entry(stranger.ip6));
  const steal = (name: string, mac: string, to: string) =>
    closed(
      name,
      shared,
      datagram({ ...shared, mac }, { ...stranger, mac: to }),
      `${mac} dev ${networkPort(shared.ip)}`,
    );
  steal("a neighbour's bridge entry", blue.shared.mac, stranger.mac);
  steal("a bridge entry by LLDP", "02:42:0a:62:00:fb", "01:80:c2:00:00:0e");
  steal("a bridge entry by LACP", "02:42:0a:62:00:fc", "01:80:c2:00:00:02");
  return paths;
}
