import type { Task } from "../gen/skep/Task.ts";
import { hasClaim } from "../model/claim.ts";
import { mayHaveStorage } from "../model/volumes/task-volumes.ts";
import { holdForHandovers } from "./handover-wait.ts";
import { placeAtOrigins } from "./place-at-origin.ts";
import type { PlacementStore } from "./placement-store.ts";
import { placeBatch } from "./schedule.ts";
import type { Placements, SchedulingPass } from "./scheduling-pass.ts";
import type { Successors } from "./successors.ts";
import { fencedAnchorOf } from "./volumes/database-fence.ts";
import { type PlaceSteps, placeWithVolumes } from "./volumes/place-with-volumes.ts";

/** The most tasks that are placed in one step. */
export const batchTasks = 100;

/** Places one batch of the queue by all rules. It yields results, and undefined where it may be paused. */
export function* placeTasks(
  view: PlacementStore["view"],
  pass: SchedulingPass,
  successors: Successors,
  tasks: readonly Task[],
): Generator<Placements | undefined> {
  const { batch: released, held } = holdForHandovers(view(), tasks);
  yield held;
  const batch = yield* placeAtOrigins(view, pass, released);
  const place: PlaceSteps =
    batch.some(hasClaim) || mayHavePredecessors(view(), batch)
      ? (some) => successors.place(some)
      : (some) => placeSteps(pass, some);
  yield* batch.some(({ spec }) => mayHaveStorage(spec))
    ? placeWithVolumes(view, pass, batch, place, fencedAnchorOf)
    : place(batch);
}

/** Whether one of the tasks belongs to a service that was ever changed. */
function mayHavePredecessors(
  view: ReturnType<PlacementStore["view"]>,
  batch: readonly Task[],
): boolean {
  return batch.some(({ serviceId }, index) => {
    if (index > 0 && batch[index - 1]?.serviceId === serviceId) return false;
    const service = view.get("service", serviceId);
    return Boolean(service?.previousSpec ?? service?.updateStatus);
  });
}

function* placeSteps(
  pass: SchedulingPass,
  batch: readonly Task[],
): Generator<Placements | undefined> {
  for (const _ of pass.prepare(batch)) yield;
  yield placeBatch(pass, batch);
}
