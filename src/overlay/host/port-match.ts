import { isEveryAddress, servesFamily } from "../../api/syntax/port-addresses/port-address.ts";
import type { IpFamily } from "../../base/cidr.ts";
import { roundRobin } from "../../network/kernel/plan-table.ts";
import type { PublishedPort } from "../state/published-ports.ts";

/** Pure: the start of a rule for the packets to this port, in the table of its family. */
export function portMatch({ protocol, published, hostIp }: PublishedPort): string {
  const port = `${protocol} dport ${published}`;
  if (hostIp === undefined || isEveryAddress(hostIp)) return port;
  return `${servesFamily(hostIp, 4) ? "ip" : "ip6"} daddr ${hostIp} ${port}`;
}

/**
 * Pure: the rules that send connections straight to the ports' targets. These and all later rules see only packets for
 * this host, since a port's address or subnet also covers other nodes.
 */
export function straightRules(ports: readonly PublishedPort[], family: IpFamily): string[] {
  return [
    "fib daddr type != local return",
    ...ports
      .filter(({ hostIp }) => servesFamily(hostIp, family))
      .flatMap((port) => roundRobin(port.targets, `${portMatch(port)} `)),
  ];
}
