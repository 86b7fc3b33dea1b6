import { isUpdatePaused, updateReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { hasEnded, type TaskJson } from "../../api/wire/task.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { progressReporter } from "../progress.ts";
import type { OperationSession } from "../session.ts";
import { awaitOutcome, throwUnlessDone } from "./await-outcome.ts";
import { type ChangeState, serviceGraceMs } from "./outcome.ts";
import { warnOfObsoleteTasks } from "./unconfirmed-stops.ts";
import { blockedNote } from "./wait.ts";

/** Whether the service's update is paused, or waits for its canary. */
export function isUpdateHeld(service: ServiceJson): boolean {
  return (
    isUpdatePaused(service) || (!service.JobStatus && updateReason(service)?.kind === "canary")
  );
}

/**
 * Waits for the replicas added by scaling a service whose update is paused or waiting for its canary. Such a service
 * cannot converge, so only the new slots count. `before` is the service before scaling. Rejects if a new task fails.
 */
export async function waitForAddedReplicas(
  session: OperationSession,
  before: ServiceJson,
  previousSlots: ReadonlySet<number | undefined>,
  replicas: number,
): Promise<void> {
  const addedCount = replicas - (before.Spec.Mode.Replicated?.Replicas ?? 0);
  const showProgress = progressReporter(session);
  if (addedCount < 0) await warnOfObsoleteTasks(session, "service", before.Spec.Name);
  if (addedCount <= 0) return;
  const observe = async () => {
    const { Standing } = await session.client.services.inspect(before.ID, { status: true });
    const tasks = await tasksInSlots(session, before.ID);
    const added = tasks.filter(({ Slot }) => !previousSlots.has(Slot));
    const running = added.filter(({ Status }) => Status.State === "running").length;
    showProgress([
      `added replicas: ${running} out of ${addedCount} tasks`,
      ...new Set(added.flatMap(({ Status }) => Status.Err || [])),
    ]);
    const ended = added.find(hasEnded);
    const message = `an added replica of service ${before.Spec.Name} has ended`;
    const unfinished: ChangeState = ended
      ? { kind: "failed", message, taskId: ended.ID }
      : { kind: "working", blockers: [Standing?.Blocker] };
    return {
      change: running >= addedCount ? ({ kind: "done" } as const) : unfinished,
      value: undefined,
    };
  };
  const { outcome } = await awaitOutcome(session, observe, { graceMs: serviceGraceMs });
  await throwUnlessDone(session, outcome, () => blockedNote(session, before));
}

/** The tasks of a service, without those of slots that were scaled away. */
export async function tasksInSlots(
  { client }: OperationSession,
  service: string,
): Promise<TaskJson[]> {
  const tasks = await client.tasks.list({ filters: encodeFilters({ service: [service] }) });
  return tasks.filter(({ DesiredState }) => DesiredState !== "remove");
}
