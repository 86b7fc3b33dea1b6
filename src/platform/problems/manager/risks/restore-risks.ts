import { byText, fewNames } from "../../../../base/lists.ts";
import type { ImageRisk } from "../../../../gen/skep/ImageRisk.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { QuorumRisk } from "../../../../gen/skep/QuorumRisk.ts";
import type { Risk } from "../../../../gen/skep/Risk.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { restoreOutlookOf, withOutage } from "../../../backups/manager/auto-restore/outlook.ts";
import { restorePolicyOf } from "../../../storage/manager/volumes/restore-coverage.ts";
import { idleLabelRisks } from "./failover-risks.ts";
import {
  distinctRisks,
  lastImageBlocker,
  lastImageRisks,
  placementRisks,
  settingRisks,
  untrackedMountRisks,
} from "./policy-risks.ts";

/** What a volume's restore policy would do if its host were lost now. `reason` completes "because". */
export type RestoreForecast =
  { readonly hostname: string; readonly afterMs: number } | { readonly reason: string };

/** By volume id, for the volumes that a policy covers. */
export type RestoreForecasts = ReadonlyMap<string, RestoreForecast>;

/** Reads what has become of the node's volumes in `simulated`, where `simulateNodeLoss` has run. */
export function* readRestores(
  simulated: Transaction,
  node: Node,
  { quorum, images }: { readonly quorum: QuorumRisk | null; readonly images: readonly ImageRisk[] },
  nowMs: number,
): Generator<void, RestoreForecasts> {
  const covered = () => volumesOn(simulated, node).filter((it) => restorePolicyOf(simulated, it));
  for (const volume of covered()) simulated.update("volume", withOutage(simulated, volume, nowMs));
  const forecasts = new Map<string, RestoreForecast>();
  for (const volume of covered()) {
    const outlook = restoreOutlookOf(simulated, volume);
    if (quorum) forecasts.set(volume.id, { reason: "the swarm has no leader" });
    else if (outlook.kind === "blocked") forecasts.set(volume.id, outlook);
    else if (outlook.kind === "waiting" && outlook.target) {
      const { group, target } = outlook;
      const reason = lastImageBlocker(group, images)?.text;
      const afterMs = Math.max(
        ...group.map((it) => restorePolicyOf(simulated, it)?.restoreAfterMs ?? 0),
      );
      forecasts.set(volume.id, reason ? { reason } : { hostname: hostnameOf(target), afterMs });
    }
    yield;
  }
  return forecasts;
}

/** What must change so that the restore policies of the node's volumes work. */
export function* policyRisks(
  view: StoreView,
  node: Node,
  images: readonly ImageRisk[],
  nowMs: number,
): Generator<void, Risk[]> {
  const risks: Risk[] = [];
  for (const volume of volumesOn(view, node)) {
    risks.push(
      ...settingRisks(view, volume, nowMs),
      ...placementRisks(view, volume),
      ...lastImageRisks(view, volume, images),
    );
    yield;
  }
  const serviceIds = new Set(
    view
      .tasksOfNode(node.id)
      .filter(isLive)
      .map(({ serviceId }) => serviceId),
  );
  for (const service of [...serviceIds].flatMap((id) => view.get("service", id) ?? []))
    risks.push(...untrackedMountRisks(view, service), ...idleLabelRisks(view, service));
  return distinctRisks(risks);
}

/** Adds the services that their nodes stop without a leader, since those could be replaced. */
export function withFencedServices(view: StoreView, quorum: QuorumRisk | null): QuorumRisk | null {
  if (!quorum?.risk) return quorum;
  const covered = [...view.all("volume")].filter((volume) => restorePolicyOf(view, volume));
  const leased = [...view.all("service")].filter(({ id }) =>
    view.tasksOfService(id).some((task) => task.lease && isLive(task)),
  );
  const names = [...new Set([...covered.flatMap(currentUsersOf), ...leased.map(nameOf)])].sort(
    byText,
  );
  if (names.length === 0) return quorum;
  const text = `${quorum.risk.text}; services with restore-after stop (${fewNames(names)})`;
  return { ...quorum, risk: { ...quorum.risk, text } };
}

function volumesOn(view: StoreView, node: Node): Volume[] {
  return [...view.all("volume")]
    .filter(({ home }) => home?.nodeId === node.id)
    .sort((a, b) => byText(a.id, b.id));
}
