import { isInReboot, rebootLabel } from "../../api/syntax/reboot-label.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import { volumeSettingsIn } from "../../api/syntax/volume-labels.ts";
import { formatDuration } from "../../base/duration.ts";
import type { LeaseRecord } from "../../gen/skep/LeaseRecord.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { withoutStalePolicy } from "../../model/backups/backup-labels.ts";
import { failoverAfterMsIn } from "../../model/backups/failover-label.ts";
import { managedVolumeLabelsOf } from "../../model/managed/labels.ts";
import { targetOf } from "../../model/mounts/managed-paths.ts";
import { sharedFilesOf } from "../../model/shared-database.ts";
import { copiesOn, hostnameOf } from "../../model/volumes/copies.ts";
import { volumesOfTask } from "../../model/volumes/tracking.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";

// The policy restore-after for a database on shared storage. It needs no backup, only the lease of its task.

/** What Skep does about such a database if its host is lost. `reason` completes "because". */
export type FailoverOutlook = { readonly afterMs: number } | { readonly reason: string };

/** For how long the task's host must be unreachable before the task fails over. Undefined without a policy. */
export function failoverAfterMsOf(view: VolumeView, task: Task): number | undefined {
  const files = sharedFilesOf(view, task);
  if (files === undefined) return undefined;
  // A change of these labels replaces no task, so they are read from the service.
  const spec = view.get("service", task.serviceId)?.spec ?? null;
  const mounts = spec?.task?.container?.mounts ?? [];
  const mount = mounts.find((it) => targetOf(it) === targetOf(files.mount)) ?? files.mount;
  const copies = copiesOn(view.get("node", task.nodeId), files.path.split("/")[0] ?? "");
  const sources: readonly (Labels | undefined)[] = [
    (spec?.annotations ?? task.serviceAnnotations)?.labels,
    mount.volume?.labels,
    // A node's volume has the labels of its first mount, unless the mount only names it.
    ...(mount.volume?.driver || mount.volume?.driverOptions["device"]
      ? []
      : copies.map(({ labels }) => withoutStalePolicy(labels))),
    // A restore of the task's other volumes would be of no use without the failover.
    ...volumesOfTask(view, task).map(({ labels }) => labels),
    mount.type === "BIND" ? managedVolumeLabelsOf(view, spec, "") : undefined,
  ];
  return failoverAfterMsIn(sources.find((labels) => volumeSettingsIn(labels ?? {}).restoreAfter));
}

/** The leader acts on this result, and messages and the forecast report it. The task's node must be down. */
export function failoverOutlookOf(view: VolumeView, task: Task, node: Node): FailoverOutlook {
  const afterMs = failoverAfterMsOf(view, task);
  if (afterMs === undefined) return { reason: "it has no restore-after policy" };
  const reason = leaseBlocker(view, node, [{ lease: task.lease }]);
  return reason ? { reason } : { afterMs: Math.max(afterMs, task.lease?.restoreAfterMs ?? 0) };
}

/** Says how the wait for a database server on a node that is down can end. */
export function describeFailover(view: VolumeView, task: Task, node: Node): string {
  const host = hostnameOf(node);
  const isAmbiguous = [...view.all("node")].some(
    (other) => other.id !== node.id && hostnameOf(other) === host,
  );
  const ref = isAmbiguous ? node.id : host;
  const demotion = node.managerStatus ? `skep node demote ${ref} && ` : "";
  const giveUp = `switch its host off and run "${demotion}skep node rm --force ${ref}"`;
  if (node.status?.hostAnswers)
    return `its host still answers; run "systemctl restart skepd" there; or ${giveUp}`;
  const outlook = failoverOutlookOf(view, task, node);
  return "afterMs" in outlook
    ? `it fails over once that host has been unreachable for ${formatDuration(outlook.afterMs * 1e6)}`
    : `it does not fail over, because ${outlook.reason}; bring the node back; or ${giveUp}`;
}

/** Why the leader cannot rely on these leases of a node that is down, or "". */
export function leaseBlocker(
  view: Pick<VolumeView, "get">,
  node: Node,
  holders: readonly {
    readonly lease: LeaseRecord | null | undefined;
    /** Undefined until the leader has found that most of the lease's managers answer, or that they do not. */
    readonly hasManagers?: boolean | undefined;
  }[],
): string {
  const host = hostnameOf(node);
  if (isInReboot(node.spec?.annotations?.labels))
    return `"skep node reboot" has not finished with node ${host}; "skep node update --label-rm ${rebootLabel} ${host}" gives that up`;
  if (holders.some(({ lease }) => !lease))
    return `node ${host} went down before it learned of the policy, so its tasks may be running`;
  return holders.every(
    ({ lease, hasManagers }) => hasManagers ?? (lease && hasLeaseManagers(view, node, lease)),
  )
    ? ""
    : `most of the managers that node ${host} last knew do not answer, so its tasks may be running`;
}

/** Whether most of the managers that can extend the node's lease are still managers, not counting the node itself. */
export function hasLeaseManagers(
  view: Pick<VolumeView, "get">,
  node: Node,
  { managerSets }: LeaseRecord,
): boolean {
  const isMember = (id: string) => id !== node.id && view.get("node", id)?.managerStatus;
  return managerSets.every(({ nodeIds }) => nodeIds.filter(isMember).length > nodeIds.length / 2);
}
