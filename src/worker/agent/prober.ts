import { join } from "node:path";
import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { Probe } from "../../gen/skep/Probe.ts";
import type { ProbeOrder } from "../../gen/skep/ProbeOrder.ts";
import type { ProbeResultInput } from "../../gen/skep/ProbeResult.ts";
import type { ReportProbesRequestInput } from "../../gen/skep/ReportProbesRequest.ts";
import type { TunnelTrial } from "../../gen/skep/TunnelTrial.ts";
import type { TunnelTrialResultInput } from "../../gen/skep/TunnelTrialResult.ts";
import { ipv6MtuMin } from "../../model/networks/subnets.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { Namespace } from "../../network/kernel/commands.ts";
import { removeNamespaceFile } from "../../network/kernel/namespace-file.ts";
import type { Overlay } from "../../overlay/overlay.ts";
import { probeTargets } from "../../overlay/probes/probe-targets.ts";
import { probeUdpPeers } from "../../overlay/probes/probe-udp-peers.ts";
import {
  createTemporaryNetwork,
  type TemporaryNetworkSettings,
} from "../../overlay/probes/temporary-network.ts";
import { UnderlayFinder } from "../../overlay/state/underlay.ts";
import { encryptedMtu } from "../../overlay/tunnel/plan-tunnel.ts";
import { findHeldPorts } from "./held-ports.ts";

/** Probe sources are staggered by this delay, because each spawns a process. */
const staggerMs = 10;
/**
 * For the temporary test network (`trial`): how long to wait for peers that have not set it up in advance, and how
 * long it stays. That must exceed the leader's timeouts for both steps of a round.
 */
const testNetworkTimes = { setupMs: 3_000, lifeMs: 25_000 };

export interface ProberDeps {
  readonly overlay: Pick<
    Overlay,
    "sandboxes" | "attachedContainers" | "networkPath" | "folder" | "tunnel" | "isConnecting"
  >;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Runs this node's part of `skep network check`. */
export class Prober {
  readonly #deps: ProberDeps;
  /** The namespace path of each temporary test network, by VNI. */
  readonly #testNetworks = new Map<number, Promise<string>>();

  constructor(deps: ProberDeps) {
    this.#deps = deps;
  }

  async execute({
    id,
    probes,
    trial: testNetwork,
    ports,
    tunnel,
  }: ProbeOrder): Promise<ReportProbesRequestInput> {
    if (tunnel) return { tunnel: await this.#testTunnel(id, tunnel) };
    // The leader first sends the test network without probes. An error is reported later, with each probe.
    if (testNetwork && probes.length === 0)
      await this.#ensureTestNetwork(testNetwork).catch(() => {});
    const sourceOf = ({ networkId, source }: Probe): string => `${networkId}/${source}`;
    const sources = new Map(probes.map((probe) => [sourceOf(probe), probe]));
    const results = new Map<Probe, ProbeResultInput | undefined>();
    await Promise.all(
      [...sources].map(async ([key, from], index) => {
        await sleep(this.#deps.clock, index * staggerMs);
        const sourceProbes = probes.filter((probe) => sourceOf(probe) === key);
        const measured = await this.#measure(
          from,
          sourceProbes.map(({ target }) => target),
          from.networkId === testNetwork?.id ? testNetwork : undefined,
        );
        for (const [position, probe] of sourceProbes.entries())
          results.set(probe, measured[position]);
      }),
    );
    return {
      results: probes.map((probe) => results.get(probe) ?? {}),
      heldPorts: await findHeldPorts(ports),
    };
  }

  /** Tests whether this node could use WireGuard. `obstacle` in the result says why it could not. */
  async #testTunnel(id: string, test: TunnelTrial): Promise<TunnelTrialResultInput> {
    const { overlay, clock } = this.#deps;
    const ownEndpoint = test.ends[test.own] ?? "";
    const { host, port } = splitHostPort(ownEndpoint, 0);
    const mtu = encryptedMtu(await new UnderlayFinder().find(host));
    if (test.needsIpv6 && mtu < ipv6MtuMin) {
      const blocker = `encryption leaves an MTU of ${mtu}, and networks with IPv6 need ${ipv6MtuMin}: raise the MTU of its link`;
      return { obstacle: blocker };
    }
    const blocker = await overlay.tunnel.findBlocker(port);
    if (blocker !== "") return { obstacle: blocker, isInUse: false };
    if (overlay.tunnel.isInUse) return { obstacle: "", isInUse: true };
    return await probeUdpPeers(id, test, clock).then(
      (reached) => ({ reached }),
      (error: unknown) => ({ obstacle: errorMessage(error) }),
    );
  }

  async #measure(
    from: Probe,
    targets: readonly string[],
    testNetwork: TemporaryNetworkSettings | undefined,
  ): Promise<ProbeResultInput[]> {
    try {
      const namespace = testNetwork
        ? await this.#ensureTestNetwork(testNetwork)
        : this.#namespaceOf(from);
      const isBeingSetUp = testNetwork || this.#deps.overlay.isConnecting(from.networkId);
      const setupMs = isBeingSetUp ? testNetworkTimes.setupMs : 0;
      return await probeTargets(namespace, from.source, targets, this.#deps, setupMs);
    } catch (error) {
      return targets.map(() => ({ error: errorMessage(error) }));
    }
  }

  // If the daemon exits before the timer fires, its next start removes the namespace as an orphan.
  #ensureTestNetwork(testNetwork: TemporaryNetworkSettings): Promise<string> {
    const existing = this.#testNetworks.get(testNetwork.vni);
    if (existing !== undefined) return existing;
    const { overlay, clock, log } = this.#deps;
    const path = join(overlay.folder, `trial-${testNetwork.vni}`);
    sleep(clock, testNetworkTimes.lifeMs)
      .then(() => {
        this.#testNetworks.delete(testNetwork.vni);
        return removeNamespaceFile(path);
      })
      .catch((err: unknown) => log.warn({ err }, "cannot remove the network of a check"));
    const created = createTemporaryNetwork(path, testNetwork).then(() => path);
    this.#testNetworks.set(testNetwork.vni, created);
    return created;
  }

  #namespaceOf({ networkId, taskId }: Probe): Namespace {
    if (networkId === "") return undefined; // the host's own network
    const isFromNode = taskId === "";
    const path = isFromNode ? this.#deps.overlay.networkPath(networkId) : this.#sandboxOf(taskId);
    if (path === undefined) throw new ClusterError("NOT_FOUND", "it has no network namespace");
    return path;
  }

  #sandboxOf(taskId: string): string | undefined {
    const { overlay } = this.#deps;
    const containerId = containerIdOf(taskId);
    const standalone = [...overlay.attachedContainers().values()].find(({ attachments }) =>
      attachments.some((attachment) => attachment.taskId === taskId),
    );
    return (
      standalone?.namespacePath ?? overlay.sandboxes().find(({ id }) => id === containerId)?.path
    );
  }
}
