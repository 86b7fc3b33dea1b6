import { serviceLabels } from "../../api/syntax/service-labels.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { hasClaim } from "../../model/claim.ts";
import { platformAdvice } from "../../model/platform.ts";
import { mustSpreadReplicas } from "../../model/volumes/sharing.ts";
import { homeLocationText } from "../../model/volumes/volume-notes.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";
import type { PinnedTask } from "../filters/pin.ts";
import { groupKeyOf } from "../node-info.ts";
import type { Placements, SchedulingPass } from "../scheduling-pass.ts";
import { keepsFailing } from "../spread.ts";
import { lastPlaced } from "./anchor.ts";
import { dataAnchorOf } from "./path-anchor.ts";

const pathRemedy = `bring the node back or change the service; or copy the path to another node, and constrain the service to that; or go on without the data with the label ${serviceLabels.hostPaths}=free`;

/** Places tasks. Yields placements, or undefined at points where the caller may pause. */
export type PlaceSteps = (batch: readonly Task[]) => Iterable<Placements | undefined>;

/** Places tasks that may have named volumes or bind mounts. Restricts each to its data's nodes, then calls `place`. */
export function* placeWithVolumes(
  view: () => VolumeView,
  pass: SchedulingPass,
  batch: readonly Task[],
  place: PlaceSteps,
  anchorOf = dataAnchorOf,
): Generator<Placements | undefined> {
  const free: Task[] = [];
  let isAnchorPending = false;
  for (const task of batch) {
    const anchor = anchorOf(view(), task);
    if (anchor.kind === "wait") {
      const { explanation, heldBy = "volume" } = anchor;
      isAnchorPending ||= explanation === "" && isNewSpreadSlot(view(), task);
      // During a brief wait, the task keeps its claim on its predecessor's resources.
      const held = { taskId: task.id, nodeId: task.nodeId, generic: task.assignedGenericResources };
      const claim = explanation === "" && hasClaim(task) ? { claim: held } : {};
      yield { assignments: [], unplaced: [{ taskId: task.id, explanation, heldBy, ...claim }] };
    } else if (anchor.kind === "home") {
      const { volume, pin } = anchor;
      // `obstacle` is the reason why the volume cannot move, or "".
      const remedy =
        platformAdvice(task.spec, view().all("node")) ||
        volume.obstacle ||
        `change that node or the service, or use "skep volume move ${volume.id} NODE"`;
      const placed = yield* placeOne({ ...task, pin }, place);
      yield withExplanation(placed, "volume", homeLocationText(volume), remedy);
    } else if (anchor.kind === "path") {
      const placed = yield* placeOne({ ...task, pin: anchor.pin }, place);
      yield withExplanation(placed, "host-path", anchor.note, pathRemedy);
    } else if (anchor.kind === "some") {
      const placed =
        (yield* placeAtPreferred(pass, task, anchor.preferred, place)) ??
        (yield* placeOne(excludingNodes(task, anchor.excluded), place));
      yield withExplanation(placed, "host-path", anchor.note, anchor.remedy ?? pathRemedy);
    } else {
      const placed = yield* placeAtPreferred(pass, task, anchor.preferred, place);
      if (placed === undefined) free.push(task);
      yield placed;
    }
  }
  // Another new replica could take the only node that has the data of the one that waits.
  const waiting = isAnchorPending ? free.filter((task) => isNewSpreadSlot(view(), task)) : [];
  if (waiting.length > 0)
    yield {
      assignments: [],
      unplaced: waiting.map(({ id }) => ({ taskId: id, explanation: "", heldBy: "volume" })),
    };
  const ready = free.filter((task) => !waiting.includes(task));
  if (ready.length > 0) yield* place(ready);
}

function isNewSpreadSlot(view: VolumeView, task: Task): boolean {
  const service = view.get("service", task.serviceId);
  return service !== undefined && mustSpreadReplicas(service) && !lastPlaced(view, task);
}

function* placeAtPreferred(
  pass: SchedulingPass,
  task: Task,
  nodeId: string,
  place: PlaceSteps,
): Generator<undefined, Placements | undefined> {
  const load = task.nodeId === "" ? pass.loadOf(nodeId) : undefined;
  if (load === undefined || keepsFailing(load, groupKeyOf(task), pass.nowMs)) return undefined;
  const direct = pass.placePreassigned({ ...task, nodeId });
  if (direct.assignments.length > 0) return direct;
  // Only a stop-first replacement may wait for its predecessor's resources on the preferred node.
  if (task.desiredState !== "READY") return undefined;
  const pin = { nodeId, waivesAvailability: false, waivesConstraints: false };
  const placed = yield* placeOne({ ...task, pin }, place);
  return placed.unplaced.every(({ claim }) => claim !== undefined) ? placed : undefined;
}

// Adds temporary constraints, which are never stored.
function excludingNodes(task: Task, nodeIds: readonly string[]): Task {
  const { spec } = task;
  const placement = { preferences: [], platforms: [], maxReplicasPerNode: 0, ...spec?.placement };
  const constraints = [...(placement.constraints ?? []), ...nodeIds.map((id) => `node.id!=${id}`)];
  return { ...task, spec: spec && { ...spec, placement: { ...placement, constraints } } };
}

function* placeOne(task: PinnedTask, place: PlaceSteps): Generator<undefined, Placements> {
  const results: Placements[] = [];
  for (const placed of place([task])) {
    if (placed === undefined) yield;
    else results.push(placed);
  }
  return {
    assignments: results.flatMap(({ assignments }) => assignments),
    unplaced: results.flatMap(({ unplaced }) => unplaced),
  };
}

function withExplanation(
  { assignments, unplaced }: Placements,
  heldBy: "volume" | "host-path",
  note: string,
  remedy: string,
): Placements {
  return {
    assignments,
    unplaced: unplaced.map((entry) =>
      entry.claim === undefined
        ? { ...entry, heldBy, explanation: `${note}: ${entry.explanation}; ${remedy}` }
        : entry,
    ),
  };
}
