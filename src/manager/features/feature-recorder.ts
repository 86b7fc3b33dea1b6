import type { Node } from "../../gen/skep/Node.ts";
import { features } from "../../model/features/features.ts";
import { isManager } from "../../model/node-role.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";
import type { StoreView } from "../../store/store-view.ts";
import { canUseFeature, useFeature } from "./use-feature.ts";

/**
 * Records the features that tasks have come to need without a request that could be refused, as soon as all managers
 * have them. A leader without the feature would create the next task without it. The keys are the features' names.
 */
export const featureRecorder: Reconciler = {
  name: "features",
  keysOf(event, view) {
    if (event.table === "task")
      return unusedFeaturesOf(view).flatMap(({ name, isNeededBy }) =>
        isNeededBy?.(event.object) ? name : [],
      );
    const haveManagersChanged =
      event.table === "node" &&
      (event.kind === "remove" || abilitiesOf(event.object) !== abilitiesOf(event.previous));
    return haveManagersChanged ? featureRecorder.allKeys(view) : [];
  },
  allKeys: (view) => unusedFeaturesOf(view).map(({ name }) => name),
  reconcile(view, key) {
    const feature = unusedFeaturesOf(view).find(({ name }) => name === key);
    const isDue =
      feature?.isNeededBy &&
      canUseFeature(view, feature) &&
      Iterator.from(view.all("task")).some(feature.isNeededBy);
    return { changes: isDue ? [(tx) => useFeature(tx, feature, "a task")] : [] };
  },
};

function unusedFeaturesOf(view: StoreView) {
  return features.filter(({ name }) => view.cluster()?.features.includes(name) === false);
}

function abilitiesOf(node: Node | undefined): string | undefined {
  return node && isManager(node) ? node.description?.features.join() : undefined;
}
