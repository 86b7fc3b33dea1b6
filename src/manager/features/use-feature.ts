import { failedPrecondition } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { skepVersion } from "../../base/version.ts";
import { type Feature, hasFeature } from "../../model/features/features.ts";
import { isManager } from "../../model/node-role.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";

/**
 * Records that the cluster uses a feature, for good, because Raft logs keep its entries. Call it in the transaction that
 * first writes something that needs the feature. Throws FAILED_PRECONDITION while a manager lacks it. `subject` is what
 * needs it, such as "service db".
 */
export function useFeature(tx: Transaction, feature: Feature, subject: string): void {
  const cluster = tx.cluster();
  if (cluster === undefined || cluster.features.includes(feature.name)) return;
  checkFeature(tx, feature, subject);
  tx.update("cluster", { ...cluster, features: [...cluster.features, feature.name] });
}

/** Throws what `useFeature` would, and records nothing. */
export function checkFeature(view: StoreView, feature: Feature, subject: string): void {
  const lacking = managersWithout(view, feature);
  if (lacking.length > 0)
    throw failedPrecondition(
      `${subject} needs ${feature.title} on all managers; upgrade ${lacking.join(", ")} to Skep ${skepVersion} first`,
    );
}

export function canUseFeature(view: StoreView, feature: Feature): boolean {
  return managersWithout(view, feature).length === 0;
}

/** The hostnames of the managers that keep the cluster from using the feature. */
export function managersWithout(view: Pick<StoreView, "all">, { name }: Feature): string[] {
  const [cluster] = view.all("cluster");
  if (cluster?.features.includes(name)) return [];
  // A manager that is still joining has no description, and is demoted if it turns out to lack the feature.
  return [...view.all("node")]
    .filter((node) => isManager(node) && node.description && !hasFeature(node.description, name))
    .map(({ description, id }) => description?.hostname || id)
    .sort(byText);
}
