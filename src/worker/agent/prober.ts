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
import { greetPeers } from "../../overlay/probes/greet-peers.ts";
import { probeTargets } from "../../overlay/probes/probe-targets.ts";
import { makeTrialNetwork, type TrialSettings } from "../../overlay/probes/trial-network.ts";
import { UnderlayFinder } from "../../overlay/state/underlay.ts";
import { encryptedMtu } from "../../overlay/tunnel/plan-tunnel.ts";
import { findHeldPorts } from "./held-ports.ts";

/** The sources begin this far apart, because each starts a program. */
const staggerMs = 10;
/** How long other nodes may take to set up the trial network, and how long it stays for their probes. */
const trialTimes = { setupMs: 3_000, lifeMs: 15_000 };

export interface ProberDeps {
  readonly overlay: Pick<
    Overlay,
    "sandboxes" | "attachedContainers" | "networkPath" | "folder" | "tunnel" | "isConnecting"
  >;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Carries out this node's part of `skep network check`. */
export class Prober {
  readonly #deps: ProberDeps;

  constructor(deps: ProberDeps) {
    this.#deps = deps;
  }

  async carryOut({
    id,
    probes,
    trial,
    ports,
    tunnel,
  }: ProbeOrder): Promise<ReportProbesRequestInput> {
    if (tunnel) return { tunnel: await this.#tryTunnel(id, tunnel) };
    const sourceOf = ({ networkId, source }: Probe): string => `${networkId}/${source}`;
    const sources = new Map(probes.map((probe) => [sourceOf(probe), probe]));
    const results = new Map<Probe, ProbeResultInput | undefined>();
    await Promise.all(
      [...sources].map(async ([key, from], index) => {
        await sleep(this.#deps.clock, index * staggerMs);
        const own = probes.filter((probe) => sourceOf(probe) === key);
        const measured = await this.#measure(
          from,
          own.map(({ target }) => target),
          from.networkId === trial?.id ? trial : undefined,
        );
        for (const [at, probe] of own.entries()) results.set(probe, measured[at]);
      }),
    );
    return {
      results: probes.map((probe) => results.get(probe) ?? {}),
      heldPorts: await findHeldPorts(ports),
    };
  }

  async #tryTunnel(id: string, trial: TunnelTrial): Promise<TunnelTrialResultInput> {
    const { overlay, clock } = this.#deps;
    const { host, port } = splitHostPort(trial.ends[trial.own] ?? "", 0);
    const mtu = encryptedMtu(await new UnderlayFinder().find(host));
    if (trial.needsIpv6 && mtu < ipv6MtuMin) {
      const obstacle = `encryption leaves an MTU of ${mtu}, and networks with IPv6 need ${ipv6MtuMin}: raise the MTU of its link`;
      return { obstacle };
    }
    const obstacle = await overlay.tunnel.findObstacle(port);
    if (obstacle !== "" || overlay.tunnel.isInUse) return { obstacle, isInUse: obstacle === "" };
    return await greetPeers(id, trial, clock).then(
      (reached) => ({ reached }),
      (error: unknown) => ({ obstacle: errorMessage(error) }),
    );
  }

  async #measure(
    from: Probe,
    targets: readonly string[],
    trial: TrialSettings | undefined,
  ): Promise<ProbeResultInput[]> {
    try {
      const namespace = trial ? await this.#openTrial(trial) : this.#namespaceOf(from);
      return await probeTargets(
        namespace,
        from.source,
        targets,
        this.#deps,
        trial || this.#deps.overlay.isConnecting(from.networkId) ? trialTimes.setupMs : 0,
      );
    } catch (error) {
      return targets.map(() => ({ error: errorMessage(error) }));
    }
  }

  // If the daemon ends before the timer, the next one removes the namespace like any other that has no record.
  async #openTrial(trial: TrialSettings): Promise<string> {
    const { overlay, clock, log } = this.#deps;
    const path = join(overlay.folder, `trial-${trial.vni}`);
    sleep(clock, trialTimes.lifeMs)
      .then(() => removeNamespaceFile(path))
      .catch((err: unknown) => log.warn({ err }, "cannot remove the network of a check"));
    await makeTrialNetwork(path, trial);
    return path;
  }

  #namespaceOf({ networkId, taskId }: Probe): Namespace {
    if (networkId === "") return undefined;
    const path =
      taskId === "" ? this.#deps.overlay.networkPath(networkId) : this.#sandboxOf(taskId);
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
