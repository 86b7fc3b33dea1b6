import { managedPathIn } from "../../../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { preferredVolumeNameOf } from "../../../../model/mounts/managed-paths.ts";
import { hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf } from "./problem.ts";

/**
 * Reports data that a pre-upgrade task could not hand over to its successor, because the target volume name was taken.
 */
export function spareVolumeProblems(view: StoreView): Problem[] {
  return [...view.all("node")].flatMap((node) =>
    (inventoryOf(node)?.copies ?? []).flatMap(({ name, labels }) => {
      const path = managedPathIn(labels);
      // Only set for a managed volume that had to take a fallback name.
      const intendedName = path && preferredVolumeNameOf(name);
      if (!intendedName) return [];
      const isMounted = view.volumesNamed(name).some(({ users }) => users.length > 0);
      if (isMounted) return [];
      const subject = { object: "volume", objectId: name, name, stack: labels[stackLabel] ?? "" };
      const text = `volume ${name} on node ${hostnameOf(node)} has what a task from before the upgrade wrote to ${path}, but later tasks get the other data in ${intendedName}: mount it at that path by its name, or remove it`;
      return problemOf(subject, "volume", text);
    }),
  );
}
