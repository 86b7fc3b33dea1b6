import type { Problem } from "../../gen/skep/Problem.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import { homeStateOf } from "../../model/volumes/home-state.ts";
import { outdatedNote } from "../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../store/store-view.ts";
import { problemOf } from "./problem.ts";

/** Pure: the volumes that have gone back in time, whether a task waits for them or not. */
export function outdatedVolumeProblems(view: StoreView): Problem[] {
  return [...view.all("volume")].flatMap((volume) => {
    const { id, name, home, transfer, labels } = volume;
    if (home === null || transfer !== null || homeStateOf(view, name, home).kind !== "outdated")
      return [];
    const subject = { object: "volume", objectId: id, name: id, stack: labels[stackLabel] ?? "" };
    return problemOf(subject, "volume", outdatedNote(volume));
  });
}
