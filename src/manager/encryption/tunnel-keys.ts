import { isDeepStrictEqual } from "node:util";
import type { Random } from "../../base/random.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { TunnelKeys } from "../../gen/skep/TunnelKeys.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { timestampMs, toTimestamp } from "../../model/time.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";

/** How often the preshared keys are renewed. Docker renews the keys of its networks as often. */
export const renewalMs = 12 * 3_600_000;
const seedBytes = 32;
const pollMs = 1_000;

/** Creates and renews the keys of encrypted networks. They are deleted with the last such network. */
export function tunnelKeysReconciler(
  random: Random,
  isConnected: (nodeId: string) => boolean,
): Reconciler {
  const newSeed = (): Buffer => Buffer.from(random.bytes(seedBytes));
  return {
    name: "tunnel-keys",
    keysOf(event, view) {
      if (event.table === "network")
        return isEncrypted(event.object) || isEncrypted(event.previous) ? ["keys"] : [];
      const matters =
        event.table === "cluster" ||
        (event.table === "node" && (event.kind !== "update" || postponesRenewal(event.previous)));
      return matters && view.cluster()?.tunnelKeys ? ["keys"] : [];
    },
    allKeys: (view) =>
      view.cluster()?.tunnelKeys || [...view.all("network")].some(isEncrypted) ? ["keys"] : [],
    reconcile(view, _key, { nowMs }) {
      const cluster = view.cluster();
      if (cluster === undefined) return { changes: [] };
      if (![...view.all("network")].some(isEncrypted)) {
        const { tunnelKeys, ...withoutKeys } = cluster;
        return { changes: tunnelKeys ? [(tx) => tx.update("cluster", withoutKeys)] : [] };
      }
      const nodes = [...view.all("node")];
      // Such a node soon connects or is down, and only then is it known whether its host serves.
      const isInDoubt = nodes.some(
        ({ id, status, description }) =>
          description && status?.state !== "DOWN" && !isConnected(id),
      );
      const tunnelKeys = nextTunnelKeys(cluster, nodes, { nowMs, isInDoubt }, newSeed);
      return {
        changes: isDeepStrictEqual(tunnelKeys, cluster.tunnelKeys)
          ? []
          : [(tx) => tx.update("cluster", { ...cluster, tunnelKeys })],
        ...(!nodes.some(postponesRenewal) && {
          wakeAtMs: isInDoubt ? nowMs + pollMs : timestampMs(tunnelKeys.renewedAt) + renewalMs,
        }),
      };
    },
  };
}

/**
 * The keys that the cluster must have now. They are renewed when they are old, when the root CA was replaced, and when
 * a manager has left, because it knew them all. A node that would miss the renewal postpones it, and so does
 * one whose state is in doubt.
 */
export function nextTunnelKeys(
  cluster: Cluster,
  nodes: readonly Node[],
  { nowMs, isInDoubt }: { readonly nowMs: number; readonly isInDoubt?: boolean },
  newSeed: () => Buffer,
): TunnelKeys {
  const { tunnelKeys: keys } = cluster;
  const trust = trustOf(cluster);
  const nodeNumbers = numberNodes(
    nodes.map(({ id }) => id),
    keys?.nodeNumbers ?? {},
  );
  // A leader whose clock was far ahead must not postpone the next renewal.
  const ageMs = Math.abs(nowMs - timestampMs(keys?.renewedAt));
  const isDue = keys?.trust !== trust || ageMs >= renewalMs;
  if (keys && (!isDue || isInDoubt || nodes.some(postponesRenewal)))
    return { ...keys, nodeNumbers };
  return {
    identitySeed: keys?.identitySeed ?? newSeed(),
    pairSeed: newSeed(),
    renewedAt: toTimestamp(nowMs),
    trust,
    nodeNumbers,
  };
}

/** Whether the node's host serves without its daemon, and would lose its encrypted paths if the others got new keys. */
export function postponesRenewal(node: Node | undefined): boolean {
  return node?.status?.hostAnswers === true && node.spec?.availability !== "DRAIN";
}

/** Changes when somebody may know the keys who is no longer trusted. */
export function trustOf({ rootCa, removedRaftIds }: Cluster): string {
  return `${rootCa?.caCertDigest ?? ""}/${removedRaftIds.at(-1)?.raftId ?? 0}`;
}

/** Nodes keep their numbers, and new nodes get the lowest free ones. */
function numberNodes(
  nodeIds: readonly string[],
  before: Readonly<Record<string, number>>,
): Record<string, number> {
  const taken = new Set(nodeIds.map((id) => before[id]));
  let last = 0;
  const nextFree = (): number => {
    do last += 1;
    while (taken.has(last));
    return last;
  };
  return Object.fromEntries(nodeIds.toSorted().map((id) => [id, before[id] ?? nextFree()]));
}
