import { describeStorage } from "../../../../api/syntax/storage-path.ts";
import { backupLabels } from "../../../../api/syntax/volume-labels.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Risk } from "../../../../gen/skep/Risk.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { failoverAfterMsIn } from "../../../../model/backups/failover-label.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { shareableMountOf, sharedFilesOf } from "../../../../model/shared-database.ts";
import { failoverAfterMsOf } from "../../../../scheduler/volumes/failover-policy.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { quorumRisk } from "./node-risks.ts";
import { composeFileReminder, serviceDisplayName } from "./remedy-text.ts";

// What the loss of a host means for a database on shared storage.

const label = backupLabels.restoreAfter;

/** Why a task that does not fail over waits for its lost node. Undefined unless it has files on shared storage. */
export function explainSharedWait(
  view: StoreView,
  service: Service,
  task: Task,
  node: Node,
): [reason: string, remedy: string] | undefined {
  const files = sharedFilesOf(view, task);
  if (files === undefined) return undefined;
  const reason = `it waits for this host, which may still be writing to ${describeStorage(files.path)}`;
  if (failoverAfterMsOf(view, task) === undefined) {
    const name = serviceDisplayName(service);
    const remedy = `to let it fail over, run "skep service update --label-add ${label}=1m ${name}"`;
    return [reason, remedy + composeFileReminder(service)];
  }
  const pending = `its node takes a few seconds to learn of restore-after, and must have this version of Skep`;
  return [reason, quorumRisk(view, node)?.risk?.remedy ?? pending];
}

/** Whether the labels of the service, or of its data directory's mount, ask for a failover that can happen. */
export function asksForFailover(view: StoreView, service: Service | undefined): boolean {
  const mount = service && shareableMountOf(view, service);
  const labelSets = mount ? [service.spec?.annotations?.labels, mount.volume?.labels] : [];
  return labelSets.some(failoverAfterMsIn);
}

/** Reports the policy in a service's own labels if nothing would follow from it. */
export function idleLabelRisks(view: StoreView, service: Service): Risk[] {
  const hasPolicy = failoverAfterMsIn(service.spec?.annotations?.labels);
  if (!hasPolicy || shareableMountOf(view, service)) return [];
  const text = `the label ${label} of service ${nameOf(service)} has no effect, because it is no database on a share or a plugin's volume`;
  return [{ text, remedy: "to restore a volume from its backup, put the label on that volume" }];
}
