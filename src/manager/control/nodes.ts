import { drainIn, drainLabel } from "../../api/syntax/drain-label.ts";
import { failedPrecondition, invalidArgument } from "../../base/errors.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeSpec } from "../../gen/skep/NodeSpec.ts";
import { clusterSettingsOf } from "../../model/defaults.ts";
import { timestampMs, toTimestamp } from "../../model/time.ts";
import { checkLabels } from "../../model/validate/annotations.ts";
import { copiesOf, hostnameOf } from "../../model/volumes/copies.ts";
import { servicesNeeding } from "../../model/volumes/tracking.ts";
import type { StoreView } from "../../store/store-view.ts";
import { latestCertExpiryMs } from "../ca/ca-state.ts";
import { checkVersion, required, resolve } from "../common/resolve.ts";
import { checkPromotion } from "../features/manager-role.ts";
import { matchesNode } from "./filters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** Control methods for nodes. */
export function nodeMethods({ store, readBarrier, clock }: ControlDeps) {
  return {
    async getNode({ ref }) {
      await readBarrier();
      return { node: resolve(store.view(), "node", ref) };
    },
    async listNodes({ filters }) {
      await readBarrier();
      return { nodes: [...store.view().all("node")].filter((node) => matchesNode(filters, node)) };
    },
    async updateNode(request) {
      const spec = required(request.spec, "the node's spec");
      checkLabels("node", spec.annotations);
      const id = await store.update((tx) => {
        const node = resolve(tx, "node", request.nodeId);
        checkVersion(node, request.version);
        if (node.spec?.desiredRole === "MANAGER" && spec.desiredRole === "WORKER") {
          checkDemotion(tx, node);
        }
        if (node.spec?.desiredRole !== "MANAGER" && spec.desiredRole === "MANAGER") {
          checkPromotion(tx.cluster(), node);
        }
        // The store replaces a null `specVersion` with the version of this write.
        tx.update("node", { ...node, spec: withDrainLabel(node, spec), specVersion: null });
        return node.id;
      });
      return { node: store.view().get("node", id) ?? null };
    },
    async removeNode({ ref, force }) {
      await store.update((tx) => {
        const node = resolve(tx, "node", ref);
        checkRemoval(node, force);
        if (!force) checkVolumes(tx, node);
        const cluster = tx.cluster();
        if (cluster !== undefined) tx.update("cluster", blacklist(cluster, node, clock.now()));
        tx.remove("node", node.id);
      });
      return {};
    },
  } satisfies Partial<ControlMethods>;
}

/**
 * Validates the label that lets a drain stop tasks that cannot move, and removes it when the drain ends, so that a
 * later drain does not unexpectedly stop a database. Throws a ClusterError if the label is set in any other way.
 */
function withDrainLabel(node: Node, spec: NodeSpec): NodeSpec {
  const value = drainIn(spec.annotations?.labels);
  const { [drainLabel.key]: _, ...otherLabels } = spec.annotations?.labels ?? {};
  if (value === undefined || spec.annotations === null) return spec;
  const subject = `node ${hostnameOf(node)}`;
  if (spec.availability === "DRAIN" && value === drainLabel.value) return spec;
  const isLeftOverFromDrain = value === drainIn(node.spec?.annotations?.labels);
  if (isLeftOverFromDrain) {
    return { ...spec, annotations: { ...spec.annotations, labels: otherLabels } };
  }
  const text = `${subject}: the label ${drainLabel.key} is set by "skep node drain --stop-blocked"`;
  throw invalidArgument(text);
}

/** Throws FAILED_PRECONDITION if the demotion would lose the quorum or the last manager. */
function checkDemotion(view: StoreView, node: Node): void {
  const managers = [...view.all("node")].filter((other) => other.spec?.desiredRole === "MANAGER");
  if (managers.length <= 1) {
    throw failedPrecondition("attempting to demote the last manager of the swarm");
  }
  const voters = [...view.all("node")].filter(
    ({ managerStatus }) =>
      managerStatus !== null && managerStatus.reachability !== "REACHABILITY_UNKNOWN",
  );
  const rest = voters.filter((other) => other.id !== node.id);
  if (rest.length === voters.length) return; // The node is not a voter, so the quorum is unaffected.
  const reachable = rest.filter((other) => other.managerStatus?.reachability === "REACHABLE");
  if (reachable.length <= rest.length / 2) {
    throw failedPrecondition(
      "can't remove member from the raft: this would result in a loss of quorum",
    );
  }
}

function checkRemoval(node: Node, force: boolean): void {
  if (node.managerStatus !== null) {
    // `force` has no effect here, because a member that disappears without leaving raft reduces the quorum of the
    // others.
    throw failedPrecondition(
      `node ${node.id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal`,
    );
  }
  if (!force && node.status?.state === "READY_NODE") {
    throw failedPrecondition(`node ${node.id} is not down and can't be removed`);
  }
}

/** Throws FAILED_PRECONDITION if the node holds the home copy (the only valid one) of a volume that a service uses. */
function checkVolumes(view: StoreView, node: Node): void {
  // A host that has joined again reports the same copies under its new node id.
  const others = [...view.all("node")].filter(({ id }) => id !== node.id);
  const needed = [...view.all("volume")].filter(
    (volume) =>
      volume.home?.nodeId === node.id &&
      servicesNeeding(volume).length > 0 &&
      !copiesOf(others, volume.name).some(({ copy }) => copy.id === volume.home?.copyId),
  );
  const [first] = needed;
  if (first === undefined) return;
  const more = needed.length > 1 ? `, and of ${needed.length - 1} more` : "";
  throw failedPrecondition(
    `node ${hostnameOf(node)} has the only valid copy of volume ${first.id}, which service ${servicesNeeding(first)[0]} names${more}: bring the node back or let its host join again, and drain it; or restore a backup with "skep volume restore ${first.id}"; with --force the node is removed, and the service waits for its data`,
  );
}

/** Blocks the node's certificates, and deletes entries for certificates that have expired. */
function blacklist(cluster: Cluster, node: Node, nowMs: number): Cluster {
  const unexpired = cluster.blacklistedCertificates.filter(
    ({ expiry }) => timestampMs(expiry) > nowMs,
  );
  const longestMs = nowMs + clusterSettingsOf(cluster).nodeCertExpiryMs;
  const expiry = toTimestamp(latestCertExpiryMs(node.certificate) || longestMs);
  return { ...cluster, blacklistedCertificates: [...unexpired, { nodeId: node.id, expiry }] };
}
