import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { addressOf } from "../../base/ip.ts";
import { forgetFlows } from "../../network/kernel/conntrack.ts";
import { forgetUdpFlows } from "../../network/ports/udp-flows.ts";
import type { VirtualIps } from "../sandboxes/balancer-rules.ts";
import type { Sandbox } from "../sandboxes/sandbox.ts";
import { stoppedBackends } from "../state/backends.ts";
import type { NetworkState } from "../state/network-state.ts";

/** How many namespaces are changed at the same time; each change is a child process. */
const concurrencyMax = 8;

/** The load balancers of a node. */
export interface Balancers {
  readonly ingressPath: string | undefined;
  readonly sandboxes: readonly Sandbox[];
  readonly virtualIps: VirtualIps;
}

/**
 * Rebalances the flows that a state change left without a backend: those to backends that no longer serve, and those
 * that are older than their virtual IP. `before` is undefined after the daemon starts. A namespace that fails is
 * skipped, since its container may have exited.
 */
export async function rebalanceFlows(
  before: NetworkState | undefined,
  after: NetworkState,
  { ingressPath, sandboxes, virtualIps }: Balancers,
): Promise<void> {
  const stopped = before === undefined ? [] : stoppedBackends(before, after);
  if (stopped.length > 0) {
    const namespaces = new Set([ingressPath, undefined, ...sandboxes.map(({ path }) => path)]);
    await forEachLimited([...namespaces], concurrencyMax, (path) => forgetFlows(path, stopped));
  }
  const known = new Set(before === undefined ? [] : virtualAddresses(before));
  if (virtualAddresses(after).every((address) => known.has(address))) return;
  await forEachLimited(sandboxes, concurrencyMax, async ({ path, record }) => {
    const added = new Map(
      record.attachments
        .flatMap(({ networkId }) => virtualIps.get(networkId) ?? [])
        .filter(({ address }) => !known.has(address))
        .map(({ address, backends }) => [address, backends]),
    );
    if (added.size === 0) return;
    await forgetUdpFlows(
      path,
      (flow) => added.get(flow.address)?.includes(flow.receiver) === false,
    );
  });
}

function virtualAddresses({ services }: NetworkState): string[] {
  return services.flatMap(({ virtualIps }) => virtualIps.map(({ address }) => addressOf(address)));
}
