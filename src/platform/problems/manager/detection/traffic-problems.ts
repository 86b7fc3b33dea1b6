import type { Network } from "../../../../gen/skep/Network.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { usesIngress } from "../../../../manager/allocator/allocate-service.ts";
import { postponesRenewal, trustEpochOf } from "../../../../manager/encryption/tunnel-keys.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { isHiddenByNat } from "../../../../model/networks/behind-nat.ts";
import { isEncrypted } from "../../../../model/networks/encrypted-network.ts";
import { isOverlay } from "../../../../model/networks/network-drivers.ts";
import { encryptsAll, isEncryptionDecided } from "../../../../model/networks/network-settings.ts";
import {
  describeUnencryptedTraffic,
  encryptionChoice,
  encryptionRemedy,
  sortedNameList,
} from "../../../../model/networks/unencrypted-traffic.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { nodeSubject, problemOf, swarmSubject } from "./problem.ts";

/** Reports nodes on which encrypted networks do not work, or that block a required key rotation. */
export function tunnelProblems(view: StoreView): Problem[] {
  const cluster = view.cluster();
  if (!cluster?.tunnelKeys) return [];
  // The trust epoch changes when a manager is removed or the root CA is replaced.
  const needsNewKeys = cluster.tunnelKeys.trust !== trustEpochOf(cluster);
  return [...view.all("node")].flatMap((node) => {
    const name = hostnameOf(node);
    const problem = (text: string) => problemOf(nodeSubject(node), "encryption", text);
    if (needsNewKeys && postponesRenewal(node)) {
      return problem(
        `a manager has left or the root CA has changed, but the keys of encrypted networks are not renewed, because that would cut node ${name} off: bring its daemon back, or let its tasks become unreachable with "skep node update --availability drain ${name}"`,
      );
    }
    if (node.status?.state !== "READY_NODE") return [];
    const { obstacle: blocker = "" } = node.description?.tunnelFaults ?? {};
    if (blocker !== "") return problem(`node ${name} cannot use encrypted networks: ${blocker}`);
    return [];
  });
}

/** Reports unencrypted networks that violate the swarm's setting, or cross public addresses although nobody chose that. */
export function clearTrafficProblems(view: StoreView): Problem[] {
  const plain = plainNetworks(view);
  if (plain.length === 0) return [];
  const spec = view.cluster()?.spec;
  // An earlier version may have stored the setting without applying it.
  if (encryptsAll(spec)) {
    const text = `the swarm is set to be encrypted, but some networks are not: run "skep swarm update --encrypted" again for ${plain.map(nameOf).join(", ")}`;
    return [problemOf(swarmSubject, "clear-traffic", text)];
  }
  if (isEncryptionDecided(spec)) return [];
  const addresses = [...view.all("node")].map((node) => node.description?.dataPathAddress ?? "");
  const text = describeUnencryptedTraffic(plain.map(nameOf), new Set(addresses));
  return text ? [problemOf(swarmSubject, "clear-traffic", `${text}; ${encryptionChoice}`)] : [];
}

/**
 * Reports workers behind NAT, which unencrypted overlays cannot reach: unlike WireGuard, VXLAN does not reply to a
 * packet's source address.
 */
export function natProblems(view: StoreView): Problem[] {
  const nodes = [...view.all("node")];
  const leader = nodes.find(({ managerStatus }) => managerStatus?.leader);
  const hidden = nodes.filter((node) => leader && isHiddenByNat(node, leader));
  if (hidden.length === 0) return [];
  const used = plainNetworks(view).filter((network) => isInUse(view, network));
  if (used.length === 0) return [];
  return hidden.map((node) => {
    const name = hostnameOf(node);
    const text = `node ${name} is behind NAT: it connects from ${node.status?.addr}, but other nodes send to ${node.description?.dataPathAddress}. So its requests are lost in networks without encryption (${sortedNameList(used.map(nameOf))}): ${encryptionRemedy}`;
    return problemOf(nodeSubject(node), "nat", text);
  });
}

function plainNetworks(view: StoreView): Network[] {
  return [...view.all("network")].filter((network) => isOverlay(network) && !isEncrypted(network));
}

function isInUse(view: StoreView, { id, spec }: Network): boolean {
  if (spec?.ingress) return [...view.all("service")].some(usesIngress);
  if ([...view.servicesUsingNetwork(id)].length > 0) return true;
  // Tasks without a service represent standalone containers and one-off commands.
  return view
    .tasksOfService("")
    .some((task) => mayStillRun(task) && task.networks.some(({ networkId }) => networkId === id));
}
