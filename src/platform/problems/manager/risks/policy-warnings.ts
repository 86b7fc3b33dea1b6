import { hasRestoreLabels } from "../../../../api/syntax/volume-labels.ts";
import { must } from "../../../../base/assert.ts";
import { byText } from "../../../../base/lists.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Risk } from "../../../../gen/skep/Risk.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { WrittenService } from "../../../../manager/control/admission.ts";
import { restorePolicyIn, withoutStalePolicy } from "../../../../model/backups/backup-labels.ts";
import { managedBackupLabelsOf } from "../../../../model/managed/labels.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, ownLabelsOf } from "../../../../model/volumes/tracking.ts";
import { nodeRefusal } from "../../../../scheduler/reservations/node-refusal.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { usersToMoveAll } from "../../../storage/manager/volumes/placement-group.ts";
import { previewService } from "../../../storage/manager/volumes/preview.ts";
import { asksForFailover, idleLabelRisks } from "./failover-risks.ts";
import { imageRisks } from "./image-risks.ts";
import { quorumRisk } from "./node-risks.ts";
import {
  distinctRisks,
  lastImageRisks,
  placementRisks,
  settingRisks,
  untrackedMountRisks,
} from "./policy-risks.ts";

/** Warns where a restore policy of the service's volumes cannot work. `tx` must not contain the new spec yet. */
export function restoreWarnings(tx: Transaction, written: WrittenService, nowMs: number): string[] {
  if (!mentionsPolicy(tx, written)) return [];
  const service = completeObject("service", { ...tx.get("service", written.id), ...written });
  const planned = tx.scratch();
  let serial = 0;
  previewService(planned, service, [], { nowMs, newId: () => `planned-${++serial}` });
  const volumes = volumesUsedBy(planned, service);
  const covered = volumes.filter(({ labels }) => restorePolicyIn(labels));
  const placement = covered.length === 0 ? [] : certainPlacementRisks(planned, volumes);
  const risks = [
    ...untrackedMountRisks(planned, service),
    ...idleLabelRisks(planned, service),
    ...volumes.flatMap((volume) => settingRisks(planned, volume, nowMs)),
    ...placement,
    ...covered.flatMap((volume) => settledImageRisks(tx, planned, volume, service, nowMs)),
  ];
  const hadPolicy =
    volumesUsedBy(tx, service).some(({ labels }) => restorePolicyIn(labels)) ||
    asksForFailover(tx, tx.get("service", service.id));
  const hasPolicy = covered.length > 0 || asksForFailover(planned, service);
  if (hasPolicy && !hadPolicy) risks.push(...addedOutageRisks(tx, risks));
  return distinctRisks(risks).map(({ text, remedy }) => `${text}; ${remedy}`);
}

function mentionsPolicy(view: StoreView, service: WrittenService): boolean {
  const task = taskOfSlot(service, 1);
  return [
    service.spec?.annotations?.labels ?? {},
    ...(task.spec?.container?.mounts ?? []).map(({ volume }) => volume?.labels ?? {}),
    ...namedVolumesOf(task).flatMap(({ name }) => [
      withoutStalePolicy(ownLabelsOf(view, name)),
      ...view.volumesNamed(name).map(({ labels }) => labels),
    ]),
    ...(service.kept ? [managedBackupLabelsOf(service.spec)] : []),
  ].some(hasRestoreLabels);
}

function volumesUsedBy(view: StoreView, service: Service): Volume[] {
  return [...view.all("volume")].filter((volume) =>
    currentUsersOf(volume).includes(nameOf(service)),
  );
}

// Volumes without a home may get any node that fits, so only a policy that fails on all of them is reported.
function certainPlacementRisks(planned: Transaction, volumes: readonly Volume[]): Risk[] {
  const nodeIdOf = ({ transfer, home }: Volume) => transfer?.toNodeId ?? home?.nodeId;
  const risksWith = (newHome: Node) => {
    const placed = planned.scratch();
    for (const volume of volumes) {
      const node = placed.get("node", nodeIdOf(volume) ?? "") ?? newHome;
      const home = {
        copyId: "",
        isNew: false,
        ...volume.home,
        nodeId: node.id,
        hostname: hostnameOf(node),
      };
      placed.update("volume", { ...volume, home, transfer: null });
    }
    return volumes.flatMap(({ id }) => placementRisks(placed, must(placed.get("volume", id), id)));
  };
  const [known] = volumes.flatMap((volume) => planned.get("node", nodeIdOf(volume) ?? "") ?? []);
  let fewest: Risk[] | undefined;
  for (const node of known ? [known] : possibleHomes(planned, volumes)) {
    const risks = risksWith(node);
    if (risks.length === 0) return [];
    if (fewest === undefined || risks.length < fewest.length) fewest = risks;
  }
  return fewest ?? [];
}

function possibleHomes(view: StoreView, volumes: readonly Volume[]): Node[] {
  const users = usersToMoveAll(view, volumes);
  const allowed = [...view.all("node")]
    .filter((node) => !isDown(node) && users.every(({ next }) => constraintsAllow(next.spec, node)))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const fitting = allowed.filter((node) => nodeRefusal(view, users, node) === "");
  return fitting.length > 0 ? fitting : allowed;
}

// A new image gets its second copy only after the deploy, so only one that the service already runs can be at risk.
function settledImageRisks(
  before: StoreView,
  planned: StoreView,
  volume: Volume,
  service: Service,
  nowMs: number,
): Risk[] {
  const stored = before.get("service", service.id);
  if (!stored || stored.spec?.task?.container?.image !== service.spec?.task?.container?.image)
    return [];
  const steps = imageRisks(before, nowMs, [stored]);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return lastImageRisks(planned, volume, step.value.get(volume.home?.nodeId ?? "") ?? []);
}

// The policy makes a database depend on a quorum. `risks` may have given the same advice already.
function addedOutageRisks(view: StoreView, risks: readonly Risk[]): Risk[] {
  const critical = [...view.all("node")].filter((node) => quorumRisk(view, node));
  const remedy = critical[0] && quorumRisk(view, critical[0])?.risk?.remedy;
  if (!remedy || risks.some((risk) => risk.remedy === remedy)) return [];
  const hosts = critical.map(hostnameOf).sort(byText).join(" or ");
  const text = `while the host of manager ${hosts} is down, the swarm has no leader: services with restore-after then stop, and nothing is restored`;
  return [{ text, remedy }];
}
