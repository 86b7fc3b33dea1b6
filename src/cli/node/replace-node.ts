// Lets a reinstalled host replace its old node in the swarm.
import { sshIn } from "../../api/syntax/ssh-label.ts";
import { isTracked } from "../../api/wire/cluster-volume.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { listVolumes } from "../../operations/stacks/volume-calls.ts";
import type { Session } from "../session.ts";
import { changeNode, removeNode, setRoleAndWait } from "./change-node.ts";
import type { ObservedHost } from "./examine-hosts.ts";
import { asReplaced, isReplaced, originalNodeSpec } from "./progress-labels.ts";
import { nodeDisplayName } from "./upgrade-order.ts";

/**
 * Finds the host's old node by hostname and address. Hostnames are often not unique, so a name alone matches only with
 * `byName`, or if the node is already marked as replaced.
 */
export function findPreviousNode(
  { name, info, daemon }: ObservedHost,
  nodes: readonly NodeJson[],
  byName = false,
): NodeJson | undefined {
  const isMember = nodes.some(({ ID }) => ID === daemon?.nodeId);
  // A host that has already joined can only continue a replacement that an earlier run began.
  const others = nodes.filter(
    (node) => node.ID !== daemon?.nodeId && (!isMember || isReplaced(node)),
  );
  const hasAddress = ({ Spec, Status }: NodeJson): boolean =>
    // Strip the scheme, user, path and IPv6 brackets from the node's ssh address.
    sshIn(Spec.Labels)?.replace(/^ssh:\/\/([^/]*@)?|\/.*|[[\]]/g, "") === name ||
    info.addresses.some(({ ip }) => ip === Status.Addr);
  const sameName = others.filter((node) => nodeDisplayName(node) === info.hostname);
  return sameName.find(hasAddress) ?? sameName.find((node) => byName || isReplaced(node));
}

/**
 * Marks the old node as replaced and demotes it. Must precede the join, or Raft would have two members at one address.
 */
export async function demoteReplacedNode(session: Session, oldNode: NodeJson): Promise<void> {
  await changeNode(session, oldNode, asReplaced);
  await setRoleAndWait(session, oldNode, "worker");
}

/**
 * Copies the labels and availability of `oldNode` to `node`, removes `oldNode`, and explains how to recover its
 * volumes.
 */
export async function takeOverFromNode(
  session: Session,
  node: NodeJson,
  oldNode: NodeJson,
): Promise<void> {
  const { Role: _, ...inherited } = originalNodeSpec(oldNode.Spec);
  await changeNode(session, node, (spec) => ({
    ...spec,
    ...inherited,
    Labels: { ...inherited.Labels, ...spec.Labels },
  }));
  const volumes = await listVolumes(session, { node: [oldNode.ID] });
  await removeNode(session, oldNode);
  const name = nodeDisplayName(node);
  session.print(
    `${name} has the labels of its former node, and the availability ${inherited.Availability}`,
  );
  const newNodeVolumes = await listVolumes(session, { node: [node.ID] });
  for (const volume of volumes) {
    const { ID, NodeID, Policy, LastBackup, RepositoryUnavailable, StaleCopies } = volume;
    // The data may have survived the reinstall. For a volume that the cluster does not track, only the size tells.
    const isStillThere = newNodeVolumes.some(
      (candidate) =>
        candidate.ID === ID && (isTracked(candidate) || candidate.Size === volume.Size),
    );
    if (NodeID !== oldNode.ID || isStillThere) continue;
    if (Policy === "local")
      session.warn(`volume ${ID} had data of its own on ${name}, which is gone`);
    if (!isTracked(volume)) continue;
    const noBackup = RepositoryUnavailable
      ? "Its backups are unknown, because the repository cannot be reached."
      : "It has no known backup.";
    const remedies = [
      LastBackup === undefined
        ? noBackup
        : `"skep volume restore ${ID}" brings back the backup of ${LastBackup}.`,
      ...StaleCopies.filter((copy) => copy.NodeID !== oldNode.ID).map(
        ({ Hostname, Since }) => `"skep volume use ${ID} ${Hostname}" takes the copy of ${Since}.`,
      ),
      `"skep volume use ${ID} ${name} --empty" begins without data.`,
    ];
    session.warn(
      [`volume ${ID} was on the former disk of ${name}, and its services wait.`, ...remedies].join(
        "\n  ",
      ),
    );
  }
}
