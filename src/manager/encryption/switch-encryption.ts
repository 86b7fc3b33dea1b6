import { failedPrecondition, invalidArgument } from "../../base/errors.ts";
import type { ClusterSpec } from "../../gen/skep/ClusterSpec.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { NetworkSpec } from "../../gen/skep/NetworkSpec.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { withEncryption, withSwarmEncryption } from "../../model/networks/encrypted-network.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";

/** Turns the encryption of one network on or off. Throws INVALID_ARGUMENT and FAILED_PRECONDITION. */
export function setNetworkEncryption(tx: Transaction, network: Network, isOn: boolean): void {
  const { spec } = network;
  if (spec === null || !isOverlay(network)) {
    const text = `${networkSubject(network)}: only an overlay network can be encrypted`;
    throw invalidArgument(text);
  }
  if (!isOn && encryptsAll(tx.cluster()?.spec)) {
    const text = `${networkSubject(network)}: the swarm encrypts all its networks; "skep swarm update --encrypted=false" ends that`;
    throw failedPrecondition(text);
  }
  // As with Docker's `--opt encrypted`, the driver option needs no value; undefined removes it.
  const optionValue = isOn ? "" : undefined;
  writeNetworkSpec(tx, network, withEncryption(spec, optionValue));
}

/** Applies the swarm-wide encryption setting to all networks. */
export function applySwarmEncryption(tx: Transaction, settings: ClusterSpec | null): void {
  for (const network of [...tx.all("network")]) {
    if (network.spec === null) continue;
    const spec = withSwarmEncryption(network.spec, encryptsAll(settings));
    writeNetworkSpec(tx, network, spec);
  }
}

/** The nodes that are on any of these networks now. */
export function nodesOn(view: StoreView, networks: readonly Network[]): Node[] {
  if (networks.some(({ spec }) => spec?.ingress)) return [...view.all("node")];
  const ids = new Set(networks.map(({ id }) => id));
  return [...view.all("node")].filter((node) =>
    view
      .tasksOfNode(node.id)
      .some(
        (task) => mayStillRun(task) && task.networks.some((network) => ids.has(network.networkId)),
      ),
  );
}

/** Names the network in error messages. */
export function networkSubject({ id, spec }: Network): string {
  return `network ${spec?.annotations?.name ?? id}`;
}

function writeNetworkSpec(tx: Transaction, network: Network, spec: NetworkSpec): void {
  if (spec !== network.spec) tx.update("network", { ...network, spec });
}
