import { failedPrecondition } from "../../base/errors.ts";
import { formatHostPort, splitHostPort } from "../../base/ip.ts";
import type { JoiningTunnel } from "../../ca/node/ca-client.ts";
import type { ClusterSpec } from "../../gen/skep/ClusterSpec.ts";
import { planEncryption } from "../../model/networks/default-encryption.ts";
import { encryptsAll, isEncryptionDecided } from "../../model/networks/network-settings.ts";
import { reachesLeader } from "../../overlay/probes/join-probe.ts";
import { hasKernelWireguard } from "../../overlay/tunnel/prerequisites.ts";
import type { InitSwarmOptions } from "../../rest/backend.ts";
import type { ChosenAddresses } from "../config/addresses.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";

const optOut =
  'or, to send the traffic between all nodes as plain text, go to a manager and run "skep swarm update --encrypted=false"';

/** The spec of a new swarm, with its encryption. Throws FAILED_PRECONDITION if this host must encrypt, but cannot. */
export async function withEncryptionDecided(
  { spec: requested, onWarning }: InitSwarmOptions,
  { dataPathAddress }: ChosenAddresses,
  { host, config, log }: NodeRunnerDeps,
): Promise<ClusterSpec> {
  if (isEncryptionDecided(requested) && !encryptsAll(requested)) return requested;
  const blocker = await host.overlay.tunnel.findBlocker(config.wireguardPort);
  const { spec, warning } = planEncryption(requested, {
    dataPathAddress,
    blocker,
    hasKernelWireguard: blocker !== "" && (await hasKernelWireguard()),
  });
  if (warning === undefined) return spec;
  // Docker's CLI does not show the warnings of this request.
  log.warn({ reason: blocker }, "the traffic between the nodes of the new swarm is not encrypted");
  onWarning?.(warning);
  return spec;
}

/** The checks of this host before it joins an encrypted swarm. Each throws FAILED_PRECONDITION. */
export function joiningTunnel(
  dataPathAddress: string,
  { host, config: { wireguardPort }, clock }: NodeRunnerDeps,
): JoiningTunnel {
  const endpoint = formatHostPort(dataPathAddress, wireguardPort);
  return {
    endpoint,
    async checkHost() {
      const blocker = await host.overlay.tunnel.findBlocker(wireguardPort);
      if (blocker === "") return;
      throw failedPrecondition(
        `the nodes of an encrypted swarm need WireGuard, but on this host ${blocker}; ${optOut}`,
      );
    },
    async checkPath(probe) {
      if (await reachesLeader(probe, wireguardPort, clock)) return;
      const ports = new Set([wireguardPort, splitHostPort(probe.endpoint, 0).port]);
      const open = [...ports].map((port) => `${port}/udp`).join(" and ");
      throw failedPrecondition(
        `the swarm is encrypted, but no UDP passes between this node (${endpoint}) and the leader (${probe.endpoint}); open ${open} between all nodes, in their firewalls and in that of their provider, and join again; ${optOut}`,
      );
    },
  };
}
