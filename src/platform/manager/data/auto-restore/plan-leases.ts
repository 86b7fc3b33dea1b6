import { isDeepStrictEqual } from "node:util";
import { byText, lastOfEach } from "../../../../base/lists.ts";
import type { CopyLease } from "../../../../gen/skep/CopyLease.ts";
import type { LeaseRecord } from "../../../../gen/skep/LeaseRecord.ts";
import type { LeaseTerms } from "../../../../gen/skep/LeaseTerms.ts";
import type { Peer } from "../../../../gen/skep/Peer.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withTransferCancelled } from "../volumes/advance-transfer.ts";
import { restorePolicyOf } from "./coverage.ts";

export interface LeasePlan {
  readonly granted: CopyLease[];
  /** The volumes that must be stored before the node gets the leases. */
  readonly volumes: Volume[];
}

/** Confirms the home copies of a node that has a session. That also ends their outages and automatic restores. */
export function planLeases(
  view: StoreView,
  { nodeId, held }: { readonly nodeId: string; readonly held: readonly CopyLease[] },
  managers: readonly Peer[],
): LeasePlan {
  const plan: LeasePlan = { granted: [], volumes: [] };
  for (const stored of view.all("volume")) {
    if (stored.home?.nodeId !== nodeId || stored.home.copyId === "") continue;
    const { lease: recorded, ...home } = stored.home;
    const policy = restorePolicyOf(view, stored);
    const terms = policy && { restoreAfterMs: policy.restoreAfterMs, managers: [...managers] };
    if (terms) plan.granted.push({ name: stored.name, copyId: home.copyId, terms });
    // The node keeps its present terms if this response is lost. A node that holds none starts no task while there is
    // a record. Without either, its tasks are not fenced yet.
    const heldTerms = held.find(({ copyId }) => copyId === home.copyId)?.terms;
    const before = heldTerms ? recordOf(heldTerms) : recorded;
    const lease = terms && before && mergeRecords(before, recordOf(terms));
    const { outage, ...volume } = stored.transfer?.automatic
      ? withTransferCancelled(stored, "", 0)
      : stored;
    if (outage || stored.transfer?.automatic || !isSameRecord(lease, recorded))
      plan.volumes.push({ ...volume, home: { ...home, ...(lease && { lease }) } });
  }
  return plan;
}

/** The held copies that have been replaced. A follower's state is enough to tell, since that is never undone unasked. */
export function revokedCopyIds(view: StoreView, held: readonly CopyLease[]): string[] {
  const isReplaced = ({ name, copyId }: CopyLease) =>
    view
      .volumesNamed(name)
      .some(
        ({ replaced, discardedCopyIds }) =>
          discardedCopyIds.includes(copyId) || replaced.some((copy) => copy.copyId === copyId),
      );
  return held.filter(isReplaced).map(({ copyId }) => copyId);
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
