import { formatDuration } from "../../../../base/duration.ts";
import type { HostOutage } from "../../../../gen/skep/HostOutage.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { RestorePoint } from "../../../../gen/skep/RestorePoint.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { slewRate } from "../../../../manager/cluster-clock.ts";
import { runsUnattended } from "../../../../manager/orchestrator/task-queries.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { isLost } from "../../../../scheduler/reservations/held-room.ts";
import {
  type PendingRestore,
  restoreNodeOf,
} from "../../../../scheduler/reservations/place-restores.ts";
import { leaseBlocker } from "../../../../scheduler/volumes/failover-policy.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { linkedVolumesOf } from "../../../storage/manager/volumes/linked-volumes.ts";
import { areUsersStopped } from "../../../storage/manager/volumes/placement-group.ts";
import {
  restoreGroupOf,
  restorePolicyOf,
} from "../../../storage/manager/volumes/restore-coverage.ts";
import { noRepositoryText } from "../repository/no-repository.ts";
import { hostDataBlocker } from "./host-path-blockers.ts";
import { restoreNeedsOf, uncoveredMountBlocker } from "./restore-needs.ts";

/** What Skep will do about a volume by itself. */
export type RestoreOutlook =
  /** No policy covers the volume, its node is not down, or a user's transfer is replacing its data. */
  | { readonly kind: "none" }
  /** As things stand, it will not be restored. `reason` completes "Skep will not restore it, because". */
  | { readonly kind: "blocked"; readonly reason: string }
  /** `dueAtMs` is of the cluster clock. It is undefined for the first seconds, and until the host was probed. */
  | {
      readonly kind: "waiting";
      readonly dueAtMs: number | undefined;
      readonly group: Volume[];
      /** Undefined until the scheduler has reserved a node. */
      readonly target: Node | undefined;
    }
  | { readonly kind: "restoring"; readonly target: Node | undefined };

/** The leader acts on this result and `skep status` reports it, so the two cannot disagree. */
export function restoreOutlookOf(view: StoreView, volume: Volume): RestoreOutlook {
  const { home, transfer } = volume;
  if (transfer?.automatic)
    return { kind: "restoring", target: view.get("node", transfer.toNodeId) };
  if (home === null || transfer !== null) return { kind: "none" };
  const node = view.get("node", home.nodeId);
  if (!isDown(node) || !restorePolicyOf(view, volume)) return { kind: "none" };
  const group = restoreGroupOf(view, volume);
  const reason =
    hostBlocker(view, node, home.hostname, group) ||
    dataBlocker(view, group) ||
    volume.reservation?.obstacle;
  if (reason) return { kind: "blocked", reason };
  const target = restoreNodeOf(view, group);
  const dueTimes = group.flatMap(({ outage }) => (outage ? timestampMs(outage.dueAt) : []));
  const dueAtMs = dueTimes.length === group.length ? Math.max(...dueTimes) : undefined;
  return { kind: "waiting", dueAtMs, group, target };
}

/**
 * The restores for which the scheduler reserves room. Managers that do not answer only delay a restore. A host that
 * answers is not lost, and may stay like that for days.
 */
export function pendingRestores(view: StoreView, nowMs: number): PendingRestore[] {
  const restores: PendingRestore[] = [];
  const seenIds = new Set<string>();
  for (const volume of view.all("volume")) {
    const node = view.get("node", volume.home?.nodeId ?? "");
    if (!node || !isLost(node) || runsUnattended(node)) continue;
    if (seenIds.has(volume.id) || !restorePolicyOf(view, volume)) continue;
    const group = restoreGroupOf(view, volume).map((member) => withOutage(view, member, nowMs));
    for (const { id } of group) seenIds.add(id);
    const holders = group.map(({ home, outage }) => ({
      lease: home?.lease,
      hasManagers: outage?.isFenced || undefined,
    }));
    if (!leaseBlocker(view, node, holders) && !dataBlocker(view, group))
      restores.push(restoreNeedsOf(view, group));
  }
  return restores;
}

/** Until a host has been probed, it counts as last seen now. */
export function withOutage(view: StoreView, volume: Volume, nowMs: number): Volume {
  if (volume.outage) return volume;
  const now = toTimestamp(nowMs);
  const clockOffsetMs = agreedNowMs(view, nowMs) - nowMs;
  const assumed = { lastSeenAt: now, dueAt: now, clockOffsetMs };
  const { outage } = completeObject("volume", { id: "", outage: assumed });
  return { ...volume, ...(outage && { outage }) };
}

/** The latest backup of the volume's present data, if an automatic restore could use it. */
export function restorePointOf({ backups, home }: Volume): RestorePoint | undefined {
  const point = backups?.lastAt ? backups.restorePoint : undefined;
  return point && point.dataId === (home?.dataId ?? home?.copyId) ? point : undefined;
}

/**
 * The longest period of writes that a restore can drop. The cluster clock may run slow, and misses the time in which the
 * managers were stopped if it was ahead of their wall clocks. So the nodes' wall clocks give a second measure.
 */
export function lossMsOf({ at, capturedAt }: RestorePoint, outage: HostOutage): number {
  const byClusterClockMs = Math.max(0, timestampMs(outage.lastSeenAt) - timestampMs(capturedAt));
  return Math.max(
    (byClusterClockMs + outage.unobservedMs) / slewRate,
    servedUntilMsOf(outage) - timestampMs(at),
  );
}

/** Until when the lost host may have served, by the nodes' wall clocks. */
export function servedUntilMsOf({ lastSeenAt, clockOffsetMs, unobservedMs }: HostOutage): number {
  return Math.round(timestampMs(lastSeenAt) + clockOffsetMs + unobservedMs);
}

function hostBlocker(
  view: StoreView,
  node: Node | undefined,
  host: string,
  group: readonly Volume[],
): string {
  if (node === undefined) return `node ${host} was removed from the swarm`;
  if (group.some(({ outage }) => outage?.isAnswering))
    return `the host of node ${host} still answers, so its tasks may be running`;
  const hasManagers = ({ outage }: Volume) =>
    outage && !outage.dueAt ? false : outage?.isFenced || undefined;
  const holders = group.map((it) => ({ lease: it.home?.lease, hasManagers: hasManagers(it) }));
  return leaseBlocker(view, node, holders);
}

function dataBlocker(view: StoreView, group: readonly Volume[]): string {
  return (
    groupBlocker(view, group) ||
    (group.map((member) => backupBlocker(view, member, group)).find(Boolean) ?? "")
  );
}

function groupBlocker(view: StoreView, group: readonly Volume[]): string {
  if (!view.cluster()?.repository) return noRepositoryText;
  const busy = group.find(({ transfer }) => transfer !== null);
  if (busy) return `volume ${busy.id}, which is mounted with it, is being transferred`;
  if (areUsersStopped(view, group)) return "all of its services are stopped, until you start one";
  return uncoveredMountBlocker(view, group) || hostDataBlocker(view, group);
}

function backupBlocker(view: StoreView, volume: Volume, group: readonly Volume[]): string {
  const point = restorePointOf(volume);
  if (point === undefined) return missingPointText(volume);
  const apart = linkedVolumesOf(view, volume, "written").find((other) => {
    const otherPoint = group.some(({ id }) => id === other.id) && restorePointOf(other);
    return otherPoint && (point.groupId === "" || otherPoint.groupId !== point.groupId);
  });
  if (apart)
    return `the last backups of volumes ${volume.id} and ${apart.id} are from different times`;
  const lossMs = volume.outage ? lossMsOf(point, volume.outage) : 0;
  const maxLossMs = restorePolicyOf(view, volume)?.maxLossMs ?? 0;
  if (lossMs <= maxLossMs) return "";
  const format = (ms: number) => formatDuration(Math.ceil(ms / 1000) * 1e9);
  return `volume ${volume.id} would lose up to ${format(lossMs)} of writes, and its max-loss is ${format(maxLossMs)}`;
}

function missingPointText({ id, backups }: Volume): string {
  if (!backups?.result) return `volume ${id} has no backup`;
  if (!backups.lastAt) return "the repository is missing for now";
  return backups.restorePoint
    ? `volume ${id} has had no backup since its data was replaced`
    : `the last backup of volume ${id} was lost, or does not record when its data was read`;
}
