import { splitHostPort } from "../../base/ip.ts";
import type { Listener } from "../../network/ports/listeners.ts";
import { UdpSenders } from "../../network/ports/udp-senders.ts";
import type { PublishedPort } from "../state/published-ports.ts";

/** Makes UDP senders that keep their source port follow changes of the published ports. */
export class PortFlows {
  readonly #onHost = new UdpSenders();
  readonly #inMesh = new UdpSenders();

  /** Call this after the rules have changed. It runs no program unless a UDP port leads elsewhere than before. */
  async follow(
    ports: readonly PublishedPort[],
    holders: readonly Listener[],
    ingress: { readonly namespacePath: string; readonly entry: string } | undefined,
  ): Promise<void> {
    const udp = ports.filter(({ protocol }) => protocol === "udp");
    const inMesh = new Map(udp.map(({ published, targets }) => [published, targets.map(hostOf)]));
    if (ingress !== undefined) await this.#inMesh.follow(ingress.namespacePath, inMesh);
    const onHost = new Map(
      udp.map((port) => [port.published, hostReceivers(port, holders, ingress?.entry)]),
    );
    await this.#onHost.follow(undefined, onHost);
  }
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
