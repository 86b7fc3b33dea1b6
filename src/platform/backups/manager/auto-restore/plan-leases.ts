import { isDeepStrictEqual } from "node:util";
import { byText, lastOfEach } from "../../../../base/lists.ts";
import type { CopyLease } from "../../../../gen/skep/CopyLease.ts";
import type { LeaseRecord } from "../../../../gen/skep/LeaseRecord.ts";
import type { LeaseTerms } from "../../../../gen/skep/LeaseTerms.ts";
import type { Peer } from "../../../../gen/skep/Peer.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { failoverAfterMsOf } from "../../../../scheduler/volumes/failover-policy.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withTransferCancelled } from "../../../storage/manager/volumes/advance-transfer.ts";
import { restorePolicyOf } from "../../../storage/manager/volumes/restore-coverage.ts";

export interface LeasePlan {
  readonly granted: CopyLease[];
  /** The volumes that must be stored before the node gets the leases. */
  readonly volumes: Volume[];
  /** The same for tasks. */
  readonly tasks: Task[];
}

/**
 * Confirms the home copies of a node that has a session, and its databases on shared storage. That also ends the
 * copies' outages and automatic restores.
 */
export function planLeases(
  view: StoreView,
  { nodeId, held }: { readonly nodeId: string; readonly held: readonly CopyLease[] },
  managers: readonly Peer[],
): LeasePlan {
  const plan: LeasePlan = { granted: [], volumes: [], tasks: [] };
  for (const stored of view.all("volume")) {
    if (stored.home?.nodeId !== nodeId || stored.home.copyId === "") continue;
    const { lease: recorded, ...home } = stored.home;
    const policy = restorePolicyOf(view, stored);
    const terms = policy && { restoreAfterMs: policy.restoreAfterMs, managers: [...managers] };
    if (terms) plan.granted.push({ name: stored.name, copyId: home.copyId, terms });
    const heldTerms = held.find(({ copyId }) => copyId === home.copyId)?.terms;
    const lease = nextRecord(recorded, heldTerms, terms);
    const { outage, ...volume } = stored.transfer?.automatic
      ? withTransferCancelled(stored, "", 0)
      : stored;
    if (outage || stored.transfer?.automatic || !isSameRecord(lease, recorded))
      plan.volumes.push({ ...volume, home: { ...home, ...(lease && { lease }) } });
  }
  for (const stored of view.tasksOfNode(nodeId)) {
    if (!mayStillRun(stored)) continue;
    const { lease: recorded, _lease, ...task } = stored;
    const restoreAfterMs = failoverAfterMsOf(view, stored);
    const terms = restoreAfterMs ? { restoreAfterMs, managers: [...managers] } : undefined;
    if (terms) plan.granted.push({ name: "", copyId: task.id, terms, isTask: true });
    // A node of the previous release does not enforce such a lease, and returns it without the flag.
    const heldTerms = held.find(({ copyId, isTask }) => isTask && copyId === task.id)?.terms;
    const lease = nextRecord(recorded, heldTerms, terms);
    if (!isSameRecord(lease, recorded)) plan.tasks.push({ ...task, ...(lease && { lease }) });
  }
  return plan;
}

/**
 * The held copies that have been replaced, and the held tasks that have been given up. A follower's state is enough to
 * tell, since that is never undone unasked.
 */
export function revokedCopyIds(view: StoreView, held: readonly CopyLease[]): string[] {
  const isReplaced = ({ name, copyId }: CopyLease) =>
    view
      .volumesNamed(name)
      .some(
        ({ replaced, discardedCopyIds }) =>
          discardedCopyIds.includes(copyId) || replaced.some((copy) => copy.copyId === copyId),
      );
  const isGivenUp = ({ copyId }: CopyLease) => {
    const task = view.get("task", copyId);
    return task !== undefined && !mayStillRun(task);
  };
  return held.filter((it) => (it.isTask ? isGivenUp(it) : isReplaced(it))).map((it) => it.copyId);
}

// The node keeps its present terms if the response is lost. A node that holds none starts no task while there is a
// record. Without either, its tasks are not fenced yet.
function nextRecord(
  recorded: LeaseRecord | null | undefined,
  held: LeaseTerms | null | undefined,
  granted: LeaseTerms | undefined,
): LeaseRecord | undefined {
  const before = held ? recordOf(held) : (recorded ?? undefined);
  return granted && before && mergeRecords(before, recordOf(granted));
}

function recordOf({ restoreAfterMs, managers }: LeaseTerms): LeaseRecord {
  return {
    restoreAfterMs,
    managerSets: [{ nodeIds: managers.map(({ nodeId }) => nodeId).sort(byText) }],
  };
}

function mergeRecords(a: LeaseRecord, b: LeaseRecord): LeaseRecord {
  return {
    restoreAfterMs: Math.max(a.restoreAfterMs, b.restoreAfterMs),
    managerSets: lastOfEach([...a.managerSets, ...b.managerSets], ({ nodeIds }) => nodeIds.join()),
  };
}

function isSameRecord(
  a: LeaseRecord | null | undefined,
  b: LeaseRecord | null | undefined,
): boolean {
  const fieldsOf = (record: typeof a) =>
    record ? [record.restoreAfterMs, record.managerSets.map(({ nodeIds }) => nodeIds.join())] : [];
  return isDeepStrictEqual(fieldsOf(a), fieldsOf(b));
}
