import { networkInterfaces } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { isLoopback } from "../../base/ip.ts";
import type { Namespace } from "../kernel/commands.ts";
import { forgetUdpFlows, type UdpFlow } from "./udp-flows.ts";

/** By published UDP port: the addresses to which the rules of one namespace send its datagrams. */
export type Receivers = ReadonlyMap<number, readonly string[]>;

/** Makes UDP senders that keep their source port follow changes of the published ports in one namespace. */
export class UdpSenders {
  #receivers: Receivers = new Map();

  /**
   * Call this after the rules have changed. It runs no program unless a port leads elsewhere than before. All senders
   * of the ports in `moved` meet the rules again.
   */
  async follow(
    namespace: Namespace,
    receivers: Receivers,
    moved: readonly number[] = [],
  ): Promise<void> {
    const changed = [...new Set([...changedPorts(this.#receivers, receivers), ...moved])];
    if (changed.length > 0) {
      // Flows to the same port of other hosts must stay, or their answers would be lost.
      const own = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
      const isOwn = (ip: string) =>
        namespace !== undefined || isLoopback(ip) || own.some(({ address }) => address === ip);
      const isStale = (flow: UdpFlow) =>
        (moved.includes(flow.port) || isMisdirected(flow, changed, receivers)) &&
        isOwn(flow.address);
      await forgetUdpFlows(namespace, isStale, changed);
    }
    this.#receivers = receivers;
  }
}

/** Pure: the ports that are new, are gone, or have other receivers. */
function changedPorts(before: Receivers, after: Receivers): number[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (port) => !isDeepStrictEqual(before.get(port), after.get(port)),
  );
}

function isMisdirected(flow: UdpFlow, changed: readonly number[], receivers: Receivers): boolean {
  return changed.includes(flow.port) && receivers.get(flow.port)?.includes(flow.receiver) !== true;
}
