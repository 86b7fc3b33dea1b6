import { isFeatureAvailable } from "../../model/features/availability.ts";
import { type Feature, featureNames, hasFeature } from "../../model/features/features.ts";
import {
  featuresOfCluster,
  featuresOfFile,
  featuresOfNetwork,
  featuresOfStoredService,
  featuresOfTable,
  featuresOfVolume,
} from "../../model/features/uses.ts";
import { isManager } from "../../model/node-role.ts";
import { type StoreEvent, tableNames } from "../../store/objects.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";

/** The reconciler's only work queue key. */
const key = "features";

/**
 * Adds each feature to `Cluster.features` once it is used and all managers have it. None is ever removed, because Raft
 * logs still contain the feature's entries when its last object is gone.
 */
export const featureRecorder: Reconciler = {
  name: "features",
  keysOf(event, view) {
    if (event.table === "task") return [];
    const recorded = view.cluster()?.features ?? [];
    return featuresAffectedBy(event).some((feature) => !recorded.includes(feature)) ? [key] : [];
  },
  allKeys: () => [key],
  reconcile(view) {
    const cluster = view.cluster();
    if (cluster === undefined) return { changes: [] };
    const added = [...new Set(featuresInUse(view))].filter(
      (feature) => !cluster.features.includes(feature) && isFeatureAvailable(view, feature),
    );
    if (added.length === 0) return { changes: [] };
    const features = [...cluster.features, ...added];
    return { changes: [(tx) => tx.update("cluster", { ...cluster, features })] };
  },
};

/**
 * Records a feature whose use `featureRecorder` cannot detect. Call it in the transaction that first uses the feature.
 */
export function recordFeature(tx: Transaction, feature: Feature): void {
  const cluster = tx.cluster();
  if (cluster !== undefined && !cluster.features.includes(feature))
    tx.update("cluster", { ...cluster, features: [...cluster.features, feature] });
}

/** The features that the event may bring into use or make available. */
function featuresAffectedBy(event: StoreEvent): readonly Feature[] {
  switch (event.table) {
    case "node": {
      // Upgrading, demoting or removing a manager may unblock the features that it lacked.
      const { previous } = event;
      if (previous === undefined || !isManager(previous)) return [];
      return featureNames.filter((feature) => !hasFeature(previous.description, feature));
    }
    case "cluster":
      return featuresOfCluster(event.object);
    case "network":
      return featuresOfNetwork(event.object.spec);
    case "service":
      return featuresOfStoredService(event.object);
    case "secret":
    case "config":
      return featuresOfFile(event.object);
    case "volume":
      return [...featuresOfTable("volume"), ...featuresOfVolume(event.object)];
    default:
      return featuresOfTable(event.table);
  }
}

function* featuresInUse(view: StoreView): Generator<Feature> {
  for (const cluster of view.all("cluster")) yield* featuresOfCluster(cluster);
  for (const { spec } of view.all("network")) yield* featuresOfNetwork(spec);
  for (const service of view.all("service")) yield* featuresOfStoredService(service);
  for (const file of [...view.all("secret"), ...view.all("config")]) yield* featuresOfFile(file);
  for (const volume of view.all("volume")) yield* featuresOfVolume(volume);
  for (const table of tableNames) if (view.count(table) > 0) yield* featuresOfTable(table);
}
