import { serviceLabels } from "../../../../api/syntax/service-labels.ts";
import { backupLabels, policyLabel } from "../../../../api/syntax/volume-labels.ts";
import { formatDuration } from "../../../../base/duration.ts";
import { fewNames, lastOfEach } from "../../../../base/lists.ts";
import type { ImageRisk } from "../../../../gen/skep/ImageRisk.ts";
import type { Risk } from "../../../../gen/skep/Risk.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { slewRate } from "../../../../manager/cluster-clock.ts";
import { isExcludedFromBackups, restorePolicyIn } from "../../../../model/backups/backup-labels.ts";
import { pathKindOn, reportsHostPaths } from "../../../../model/host-paths/path-reports.ts";
import { placementMountsOf } from "../../../../model/host-paths/pinning.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { shareableMountOf } from "../../../../model/shared-database.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { taskOfSlot, volumeOfMount } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import { placeRestore } from "../../../../scheduler/reservations/place-restores.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hostDataBlocker } from "../../../backups/manager/auto-restore/host-path-blockers.ts";
import {
  restoreNeedsOf,
  uncoveredMountBlocker,
} from "../../../backups/manager/auto-restore/restore-needs.ts";
import { backupPolicyOf } from "../../../backups/manager/backup-policy.ts";
import { longestGapMs } from "../../../backups/model/schedule-gap.ts";
import { capabilityBlocker } from "../../../storage/manager/volumes/blockers.ts";
import { isUnused } from "../../../storage/manager/volumes/consistency-group.ts";
import { linkedVolumesOf } from "../../../storage/manager/volumes/linked-volumes.ts";
import { usersToMoveAll } from "../../../storage/manager/volumes/placement-group.ts";
import { restoreGroupOf } from "../../../storage/manager/volumes/restore-coverage.ts";
import { quorumRisk } from "./node-risks.ts";
import { addHostCommand } from "./remedy-text.ts";

// Why a restore policy would not work, found while the volume's host is still up. Deploys and `swarm check` show this.

/** The risks that do not depend on the volume's node. */
export function settingRisks(view: StoreView, volume: Volume, nowMs: number): Risk[] {
  const { id, labels } = volume;
  const { schedule, restoreAfter, maxLoss } = backupLabels;
  if (isUnused(view, volume) || isExcludedFromBackups(labels)) return [];
  if (maxLoss in labels && !(restoreAfter in labels)) {
    const text = `volume ${id} has a max-loss, which has no effect without restore-after`;
    return [{ text, remedy: `give it the label ${restoreAfter}, such as 10m` }];
  }
  const policy = restorePolicyIn(labels);
  if (policy === undefined) return [];
  const risks: Risk[] = [];
  if (!view.cluster()?.repository) {
    const remedy = 'run "skep swarm repository set LOCATION --password-secret SECRET"';
    risks.push(notRestored([volume], "the swarm has no repository", remedy));
  }
  // Each backup includes all volumes that are written together.
  const gaps = [volume, ...linkedVolumesOf(view, volume, "written")].flatMap(
    (member) => longestGapMs(backupPolicyOf(view, member).schedule, nowMs) ?? [],
  );
  const gapMs = Math.min(...gaps);
  if (gaps.length === 0) {
    const remedy = `give it one, such as the label "${schedule}=*/5 * * * *"`;
    risks.push(notRestored([volume], "it has no backup schedule", remedy));
  } else if (gapMs / slewRate > policy.maxLossMs) {
    const [gap, limit] = [gapMs, policy.maxLossMs].map((ms) => formatDuration(ms * 1e6));
    risks.push({
      text: `volume ${id} may not be restored automatically, because its backups are up to ${gap} apart, and its max-loss is ${limit}`,
      remedy: "back it up more often, or raise max-loss well above that interval",
    });
  }
  return risks;
}

/** The risks of the volume's present node, and of the nodes that would have to replace it. */
export function placementRisks(view: StoreView, volume: Volume): Risk[] {
  const node = view.get("node", volume.home?.nodeId ?? "");
  const group = node && restorePolicyIn(volume.labels) ? restoreGroupOf(view, volume) : [];
  if (node === undefined || group.length === 0) return [];
  const host = hostnameOf(node);
  const quorum = quorumRisk(view, node);
  const hostData = hostDataBlocker(view, group);
  const target =
    hostData || awaitsPathReports(view, group)
      ? node
      : placeRestore(view, restoreNeedsOf(view, group), 0);
  const findings: [reason: string, remedy: string][] = [
    [
      quorum ? `the loss of node ${host} would leave the swarm without a leader` : "",
      quorum?.risk?.remedy ?? "",
    ],
    [
      capabilityBlocker(node, "restic") || capabilityBlocker(node, "rsync"),
      `then run "skep volume backup ${group[0]?.id}"`,
    ],
    [
      uncoveredMountBlocker(view, group),
      `give that volume the same backup labels, or the label ${policyLabel}=cache if it may be lost`,
    ],
    [
      hostData,
      `put that into a volume or on a share, or give the service the label ${serviceLabels.hostPaths}=free if it may be lost`,
    ],
    [
      typeof target === "string" ? target : "",
      `let the service run on a second node, or add one with ${addHostCommand}`,
    ],
  ];
  return findings.flatMap(([reason, remedy]) => (reason ? notRestored(group, reason, remedy) : []));
}

/** `lastImages` are the images that only the volume's node has. */
export function lastImageRisks(
  view: StoreView,
  volume: Volume,
  lastImages: readonly ImageRisk[],
): Risk[] {
  const group = restorePolicyIn(volume.labels) ? restoreGroupOf(view, volume) : [];
  const blocker = lastImageBlocker(group, lastImages);
  return blocker ? [notRestored(group, blocker.text, blocker.remedy)] : [];
}

/** An image that the target of a restore could get from nowhere, so that the restore would fail. */
export function lastImageBlocker(
  group: readonly Volume[],
  lastImages: readonly ImageRisk[],
): Risk | undefined {
  const users = group.flatMap(currentUsersOf);
  const lost = lastImages.find(
    ({ hasSource, services }) => !hasSource && services.some((name) => users.includes(name)),
  );
  return lost?.risk ?? undefined;
}

/** The mounts with a policy whose volume has no single valid copy, and thus no backups. */
export function untrackedMountRisks(view: StoreView, service: Service): Risk[] {
  const task = taskOfSlot(service, 1);
  return (task.spec?.container?.mounts ?? []).flatMap((mount) => {
    if (!restorePolicyIn(mount.volume?.labels ?? {})) return [];
    const named = volumeOfMount(task, mount);
    const isTracked = trackedVolumesOf(view, service, task).some(
      ({ name }) => name === named?.name,
    );
    // A reader may follow a volume that another service keeps on one node.
    const isRead = named?.isWritable === false && view.volumesNamed(named.name).length > 0;
    // A database on shared storage fails over without a backup.
    if (isTracked || isRead || mount === shareableMountOf(view, service)) return [];
    return {
      text: `volume ${mount.source || `at ${mount.target}`} of service ${nameOf(service)} would not be restored automatically, because it cannot be backed up`,
      remedy: `use a named local volume whose tasks share one node, or set ${backupLabels.restoreAfter} to "off"`,
    };
  });
}

/** The volumes of one group have the same risks. */
export function distinctRisks(risks: readonly Risk[]): Risk[] {
  return lastOfEach(risks, ({ text }) => text);
}

function notRestored(group: readonly Volume[], reason: string, remedy: string): Risk {
  const subject = `${group.length === 1 ? "volume" : "volumes"} ${fewNames(group.map(({ id }) => id))}`;
  return { text: `${subject} would not be restored automatically, because ${reason}`, remedy };
}

// Until the nodes have reported on a new path, the scheduler accepts none of them.
function awaitsPathReports(view: StoreView, group: readonly Volume[]): boolean {
  const nodes = [...view.all("node")].filter(reportsHostPaths);
  return usersToMoveAll(view, group)
    .flatMap(({ service, next }) => placementMountsOf(view, service, next))
    .some(({ path }) => nodes.some((node) => pathKindOn(node, path) === undefined));
}
