import type { Volume } from "../../../gen/skep/Volume.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";
import { clockAheadMs, confirmedMs } from "../../../model/agreed-time.ts";
import { isFixedCount, parseRetention } from "../../../model/backups/retention.ts";
import { hostnameTags, writerHostnamesOf } from "../../../model/backups/saved-hostnames.ts";
import { declaredOwnerOf } from "../../../model/volumes/owner.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { pendingComparisonOf } from "../../storage/manager/volumes/newer-writes.ts";
import { lateRunsOf } from "../model/late-backups.ts";
import { defaultScheduleTag } from "../model/snapshot-tags.ts";
import { backupPolicyOf } from "./backup-policy.ts";
import { remainingPauseMs } from "./pause-budget.ts";
import { repositoryAccess } from "./repository/access.ts";

/** The backup fields of a node's volume command. Only a node that must run restic gets the repository credentials. */
export function backupCommandFor(
  view: StoreView,
  volume: Volume,
  nodeId: string,
): Pick<VolumeOrder, "backup" | "repository" | "verify" | "compare"> {
  const { backups, transfer } = volume;
  const run = backups?.run?.nodeId === nodeId ? backups.run : null;
  const restore = transfer?.kind === "TRANSFER_RESTORE" ? transfer : null;
  const verify = backups?.verification?.run?.nodeId === nodeId ? backups.verification.run : null;
  const compare = pendingComparisonOf(volume, nodeId);
  const needsKeys =
    run !== null || verify !== null || compare !== undefined || restore?.toNodeId === nodeId;
  const repository = needsKeys ? repositoryAccess(view) : undefined;
  return {
    backup: run && {
      id: run.id,
      copyId: run.copyId,
      maxPauseMs: remainingPauseMs(view, volume),
      keep: retentionRuleForNode(view, volume),
      dataId: run.dataId ?? "",
      stack: declaredOwnerOf(volume),
      confirmedMs: confirmedMs(view),
      clockAheadMs: clockAheadMs(view, nodeId),
      parentSnapshotId: parentSnapshotOf(view, volume),
      receipt: {
        tags: [
          ...(run.isDefault ? [defaultScheduleTag] : []),
          ...hostnameTags(writerHostnamesOf(volume)),
        ],
      },
      ...(run.group && { group: run.group }),
    },
    ...(verify && { verify }),
    ...(compare && repository && { compare }),
    ...(repository && { repository }),
  };
}

/**
 * The volume's retention rule, or "" if it has none. Undefined while no backup may be deleted: a restore may be reading
 * the backups of any volume, and in a damaged repository an old backup may be the only intact one.
 */
export function retentionRuleOf(view: StoreView, volume: Volume): string | undefined {
  const isRestoreRunning = [...view.all("volume")].some(
    ({ transfer, backups }) => transfer?.kind === "TRANSFER_RESTORE" || backups?.verification?.run,
  );
  const { damage, unreadableSnapshots } = view.cluster()?.repository?.status ?? {};
  if (isRestoreRunning || damage || unreadableSnapshots) return undefined;
  return backupPolicyOf(view, volume).keep;
}

// A backup that may be incomplete must not be the parent of an incremental backup.
function parentSnapshotOf(view: StoreView, { backups }: Volume): string {
  const isSuspect =
    backups?.missing || backups?.verification?.fault || view.cluster()?.repository?.status?.damage;
  return isSuspect ? "" : (backups?.result?.snapshotId ?? "");
}

// The rule that the node applies after its backup, or "" to leave expiry to the leader. Nodes get only "keep the last
// N" rules.
function retentionRuleForNode(view: StoreView, volume: Volume): string {
  // A node would remove the backup that an automatic restore needs before the leader has learned of the next one. And
  // only the leader knows which backups are late.
  if (volume.home?.lease || lateRunsOf(volume).length > 0) return "";
  const rule = retentionRuleOf(view, volume) ?? "";
  const retention = parseRetention(rule);
  return retention !== undefined && isFixedCount(retention) ? rule : "";
}
