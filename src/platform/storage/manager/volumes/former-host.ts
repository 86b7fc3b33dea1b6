import { failedPrecondition } from "../../../../base/errors.ts";
import { utcTimeText } from "../../../../base/utc-time.ts";
import type { TransferResponse } from "../../../../gen/skep/TransferResponse.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeTransfer } from "../../../../gen/skep/VolumeTransfer.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { timestampMs } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { isHostAnswering } from "../../../../model/volumes/volume-notes.ts";
import { hasLeaseManagers } from "../../../../scheduler/volumes/failover-policy.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { restorePolicyOf } from "./restore-coverage.ts";

// A node that is down cannot report that its tasks have stopped. So nobody, neither a user nor a policy, replaces its copy
// while its host answers or holds a lease, unless a user gives that host up (decision 0231).

/** Why the tasks of a volume whose node is down may still write. A node that was removed has been given up. */
export function formerHostStateOf(
  view: StoreView,
  volume: Volume,
): "answers" | "lease" | undefined {
  const { home, outage } = volume;
  const node = view.get("node", home?.nodeId ?? "");
  if (node === undefined || !isDown(node)) return undefined;
  if (isHostAnswering(view, volume)) return "answers";
  if (!home?.lease || outage?.isFenced || !restorePolicyOf(view, volume)) return undefined;
  // Managers that a user has removed, as by forcing a new cluster, will never confirm the end of the lease.
  const hasWaited = outage && !outage.dueAt;
  return hasWaited && !hasLeaseManagers(view, node, home.lease) ? undefined : "lease";
}

/** Whether the volume's transfer may not switch yet, because of the former host. */
export function waitsForFormerHost(view: StoreView, volume: Volume): boolean {
  const { transfer } = volume;
  if (transfer === null || transfer.kind === "TRANSFER_MOVE" || transfer.givesUpHost) return false;
  return formerHostStateOf(view, volume) !== undefined;
}

/** Says what such a transfer of a user waits for, and how to end the wait. "" for other volumes. */
export function describeWait(view: StoreView, volume: Volume): string {
  const { home, outage, transfer } = volume;
  if (transfer?.automatic || !waitsForFormerHost(view, volume)) return "";
  const advice = "if you know that it writes nothing, repeat the command with --give-up-host";
  if (isHostAnswering(view, volume))
    return `waiting for the host of node ${home?.hostname}, which answers; ${advice}`;
  const dueMs = outage?.dueAt && agreedNowMs(view, timestampMs(outage.dueAt));
  const time = dueMs ? `, at about ${utcTimeText(dueMs)}` : "";
  return `waiting until the lease of node ${home?.hostname} has expired${time}; ${advice}`;
}

/** Throws FAILED_PRECONDITION if the host of one of the volumes answers. A lease ends by itself, so it is waited for. */
export function checkHostsAreLost(
  view: StoreView,
  volumeIds: readonly string[],
  givesUpHost: boolean | undefined,
): void {
  for (const volume of givesUpHost ? [] : volumeIds.flatMap((id) => view.get("volume", id) ?? [])) {
    if (formerHostStateOf(view, volume) !== "answers") continue;
    throw failedPrecondition(
      `volume ${volume.id} is not replaced, because the host of node ${volume.home?.hostname} still answers, so its tasks may still write; run "systemctl restart skepd" there, or repair its link to the managers; or switch that host off, and try again; or add --give-up-host, although two copies may then be in use`,
    );
  }
}

/** Ends the wait of the volume's transfer, if the request that gives up the host repeats the one that started it. */
export function giveUpAwaitedHost(
  tx: Transaction,
  volumeId: string,
  { givesUpHost, nodeId }: { givesUpHost: boolean | undefined; nodeId: string | undefined },
  isSame: (transfer: VolumeTransfer) => boolean,
): TransferResponse | undefined {
  const transfer = tx.get("volume", volumeId)?.transfer;
  if (!givesUpHost || !transfer || transfer.automatic || !isSame(transfer)) return undefined;
  if (nodeId !== undefined && nodeId !== transfer.toNodeId) return undefined;
  const members = [...tx.all("volume")].filter((it) => it.transfer?.id === transfer.id);
  for (const volume of members)
    tx.update("volume", {
      ...volume,
      transfer: volume.transfer && { ...volume.transfer, givesUpHost },
    });
  return { transferId: transfer.id, volumeIds: members.map(({ id }) => id) };
}
