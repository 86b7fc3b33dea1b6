import type { Problem } from "../../../../gen/skep/Problem.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import { outdatedNote } from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf } from "./problem.ts";

/** Reports volumes whose data has reverted to an older state, whether or not a task is waiting for them. */
export function outdatedVolumeProblems(view: StoreView): Problem[] {
  return [...view.all("volume")].flatMap((volume) => {
    const { name, home, transfer } = volume;
    // `home` is the volume's one valid copy, which a transfer in progress is about to replace.
    if (home === null || transfer !== null) return [];
    if (homeStateOf(view, name, home).kind !== "outdated") return [];
    return problemOf(volumeSubject(volume), "volume", outdatedNote(volume));
  });
}
