import { must } from "../../../../base/assert.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { restoreRefusal } from "../../../../scheduler/reservations/place-restores.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { homeSizeOf } from "../../../storage/manager/volumes/free-space.ts";
import { restorePolicyOf } from "../../../storage/manager/volumes/restore-coverage.ts";
import {
  startTransfer,
  type TransferContext,
} from "../../../storage/manager/volumes/start-transfer.ts";
import { type HostObservation, nextOutage } from "./next-outage.ts";
import { restoreOutlookOf, restorePointOf, servedUntilMsOf } from "./outlook.ts";
import { restoreNeedsOf } from "./restore-needs.ts";

const triedNodesMax = 16;

/** The volume's node, if it is down and a policy covers the volume. */
export function missingHostOf(view: StoreView, volume: Volume): Node | undefined {
  const node = view.get("node", volume.home?.nodeId ?? "");
  return node && isDown(node) && restorePolicyOf(view, volume) ? node : undefined;
}

/** Updates the outages of all volumes from a round of probes, and starts the restores that are due. */
export function applyObservations(
  tx: Transaction,
  observe: (nodeId: string) => HostObservation | undefined,
  context: TransferContext,
): void {
  const dueIds = new Set<string>();
  for (const volume of [...tx.all("volume")]) {
    const node = missingHostOf(tx, volume);
    if (node === undefined) {
      const { outage, ...rest } = volume;
      // A user may remove the lost node while its volume is being restored.
      const isAbandoned = volume.transfer?.automatic && !tx.get("node", volume.home?.nodeId ?? "");
      if (outage && !isAbandoned) tx.update("volume", rest);
      continue;
    }
    const seen = observe(node.id);
    if (seen === undefined) continue;
    const { restoreAfterMs } = must(restorePolicyOf(tx, volume), "the policy");
    const { outage, isDue } = nextOutage(volume, restoreAfterMs, seen, context.nowMs);
    if (outage !== volume.outage) tx.update("volume", { ...volume, outage });
    if (isDue) dueIds.add(volume.id);
  }
  for (const id of dueIds) {
    const outlook = restoreOutlookOf(tx, must(tx.get("volume", id), "a volume that is due"));
    if (outlook.kind !== "waiting" || !outlook.group.every(({ id }) => dueIds.has(id))) continue;
    const { group, target } = outlook;
    // If the node no longer fits, the scheduler is about to reserve another.
    if (target && restoreRefusal(tx, restoreNeedsOf(tx, group), target) === "")
      startRestore(tx, group, target, context);
  }
}

function startRestore(
  tx: Transaction,
  group: readonly Volume[],
  node: Node,
  context: TransferContext,
): void {
  const transferId = context.newId();
  for (const volume of group) {
    const home = must(volume.home ?? undefined, "a home");
    const outage = must(volume.outage ?? undefined, "an outage");
    const { snapshotId, at } = must(restorePointOf(volume), "a backup");
    const triedNodeIds = [...outage.triedNodeIds, node.id].slice(-triedNodesMax);
    tx.update("volume", { ...volume, outage: { ...outage, triedNodeIds } });
    const automatic = { hostname: home.hostname, lastSeenAt: toTimestamp(servedUntilMsOf(outage)) };
    const data = { snapshotId, diskBytes: homeSizeOf(tx, volume), backupAt: at };
    const plan = { kind: "TRANSFER_RESTORE", node, ...data, automatic } as const;
    startTransfer(tx, volume.id, plan, context, transferId);
  }
  // This write conflicts with a session that the lost node is opening at the same time.
  tx.update("node", must(tx.get("node", group[0]?.home?.nodeId ?? ""), "the lost node"));
}
