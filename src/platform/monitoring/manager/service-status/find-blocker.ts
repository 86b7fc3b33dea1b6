import type { BlockerKind, TaskReasonKind } from "../../../../api/syntax/reasons/kinds.ts";
import type { Blocker } from "../../../../gen/skep/Blocker.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Slot } from "../../../../manager/orchestrator/slots.ts";
import { isUnassigned, observedState } from "../../../../manager/orchestrator/task-queries.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { waitReasonOf } from "../../../../model/reasons.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { desiredSlots } from "./desired-slots.ts";
import type { ServiceHealth } from "./evaluate-service.ts";
import { slotStalledSinceMs } from "./stalled-since.ts";
import { faultText, titleOf, waitText } from "./texts.ts";
import { withVolumeNote } from "./volume-notes.ts";

/** A task of the current spec that does not run yet. */
interface WaitingTask {
  readonly kind: BlockerKind;
  readonly task: Task;
  readonly slot: Slot;
}

/** The kinds from the least to the most certain. A service is blocked only as certainly as all its waiting tasks are. */
const byCertainty: readonly BlockerKind[] = ["stalled", "closed-port", "wrong-port", "placement"];

/** The scheduler's and the allocator's reasons, with advice for those whose text has none. */
const placementRemedies: Partial<Record<TaskReasonKind, string>> = {
  "no-node": "add or activate a node that fits, or change the constraints or reservations",
  allocation: "",
  volume: "",
  "host-path": "",
  handover: "",
};

export const noBlocker: Blocker = { kind: "", cause: "", remedy: "", stalledMs: 0 };

/** What keeps a service from its desired state. Undefined if it has reached that state, or if its wait is expected. */
export function findBlocker(
  view: StoreView,
  service: Service,
  health: ServiceHealth,
  nowMs: number,
): Blocker | undefined {
  const { ready, wanted, fault, stalledSinceMs } = health;
  const isComplete = ready >= wanted && !isUpdating(service);
  if (isComplete || service.stopped || nowMs < stalledSinceMs) return undefined;
  const waiting = waitingTasksOf(view, service);
  const stalledSince = (sinceMs: number) => ({ stalledMs: Math.floor(nowMs - sinceMs) });
  // In a crash loop, an attempt that has begun may still succeed.
  if (fault?.kind === "crash-loop" && waiting.every(({ task }) => task.desiredState === "READY")) {
    const remedy = `to see why, run "skep service logs ${nameOf(service)}"`;
    const cause = faultText(service, health);
    return { kind: "failing", cause, remedy, ...stalledSince(stalledSinceMs) };
  }
  const sinceMs = waiting.reduce(
    (latestMs, { slot }) => Math.max(latestMs, slotStalledSinceMs(view, service, slot)),
    stalledSinceMs,
  );
  if (nowMs < sinceMs) return undefined;
  const first = byCertainty.flatMap((kind) => waiting.find((item) => item.kind === kind) ?? [])[0];
  const note = first?.task.status?.err || waitText(service, health) || "it makes no progress";
  return {
    kind: first?.kind ?? "stalled",
    cause: `${titleOf(service)} has ${ready} of ${wanted} tasks ready: ${note}`,
    remedy: remedyOf(service, first),
    ...stalledSince(sinceMs),
  };
}

function waitingTasksOf(view: StoreView, service: Service): WaitingTask[] {
  return desiredSlots(view, service).slots.flatMap((slot) =>
    slot.clean
      .filter((task) => observedState(task) !== "RUNNING")
      .map((task) => withVolumeNote(view, task))
      .map((task) => ({ kind: kindOf(task), task, slot })),
  );
}

function kindOf(task: Task): BlockerKind {
  const reason = waitReasonOf(task);
  if (reason === "wrong-port" || reason === "closed-port") return reason;
  // It is normal for a job's tasks to queue for capacity.
  if (reason === "no-node" && task.jobIteration !== null) return "stalled";
  const isRefused = reason !== undefined && reason in placementRemedies && isUnassigned(task);
  return isRefused ? "placement" : "stalled";
}

function remedyOf(service: Service, waiting: WaitingTask | undefined): string {
  const name = nameOf(service);
  if (waiting?.kind === "wrong-port" || waiting?.kind === "closed-port")
    return "correct the route or the program's address, or give a slow program a health check on that port";
  const reason = waiting?.kind === "placement" ? waitReasonOf(waiting.task) : undefined;
  if (reason !== undefined) return placementRemedies[reason] ?? "";
  return `to see what its tasks wait for, run "skep service ps --no-trunc ${name}"`;
}
