import { networkInterfaces } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { isLoopback, splitHostPort } from "../../base/ip.ts";
import type { Listener } from "../../network/ports/listeners.ts";
import { forgetUdpFlows, type UdpFlow } from "../../network/ports/udp-flows.ts";
import type { PublishedPort } from "../state/published-ports.ts";

/** By published UDP port: the addresses to which the rules of one namespace send its datagrams. */
export type Receivers = ReadonlyMap<number, readonly string[]>;

/** Makes UDP senders that keep their source port follow changes of the published ports. */
export class PortFlows {
  #onHost: Receivers = new Map();
  #inMesh: Receivers = new Map();

  /** Call this after the rules have changed. It runs no program unless a UDP port leads elsewhere than before. */
  async follow(
    ports: readonly PublishedPort[],
    holders: readonly Listener[],
    ingress: { readonly namespacePath: string; readonly entry: string } | undefined,
  ): Promise<void> {
    const udp = ports.filter(({ protocol }) => protocol === "udp");
    const inMesh = new Map(udp.map(({ published, targets }) => [published, targets.map(hostOf)]));
    const meshPorts = changedPorts(this.#inMesh, inMesh);
    if (ingress !== undefined && meshPorts.length > 0) {
      const isStale = (flow: UdpFlow) => isMisdirected(flow, meshPorts, inMesh);
      await forgetUdpFlows(ingress.namespacePath, isStale, meshPorts);
    }
    this.#inMesh = inMesh;

    const onHost = new Map(
      udp.map((port) => [port.published, hostReceivers(port, holders, ingress?.entry)]),
    );
    const hostPorts = changedPorts(this.#onHost, onHost);
    if (hostPorts.length > 0) {
      // Flows to the same port of other hosts must stay, or their answers would be lost.
      const own = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
      const isOwn = (ip: string) => isLoopback(ip) || own.some(({ address }) => address === ip);
      const isStale = (flow: UdpFlow) =>
        isMisdirected(flow, hostPorts, onHost) && isOwn(flow.address);
      await forgetUdpFlows(undefined, isStale, hostPorts);
    }
    this.#onHost = onHost;
  }
}

/** Pure: the ports that are new, are gone, or have other receivers. */
export function changedPorts(before: Receivers, after: Receivers): number[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (port) => !isDeepStrictEqual(before.get(port), after.get(port)),
  );
}

function isMisdirected(flow: UdpFlow, changed: readonly number[], receivers: Receivers): boolean {
  return changed.includes(flow.port) && receivers.get(flow.port)?.includes(flow.receiver) !== true;
}

function hostReceivers(
  { mode, published, targets, direct }: PublishedPort,
  holders: readonly Listener[],
  entry: string | undefined,
): readonly string[] {
  if (mode === "host") return targets.map(hostOf);
  const held = holders.filter(({ protocol, port }) => protocol === "udp" && port === published);
  if (held.length > 0) return held.map(({ address }) => address);
  if (direct !== undefined) return direct.targets.map(hostOf);
  return entry === undefined || targets.length === 0 ? [] : [entry];
}

function hostOf(target: string): string {
  return splitHostPort(target, 0).host;
}
