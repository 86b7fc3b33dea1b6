import { isUpdatePaused, updateReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { Progress } from "../output/progress.ts";
import { adaptivePollDelay } from "../pause.ts";
import { withRetry } from "../retry-request.ts";
import type { Session } from "../session.ts";
import { filterQuery } from "../session.ts";
import { hasEnded } from "./evaluate-service.ts";
import { buildTaskError } from "./task-failure.ts";
import { warnOfObsoleteTasks } from "./unconfirmed-stops.ts";

const pollMs = 200;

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
  session: Session,
  before: ServiceJson,
  previousSlots: ReadonlySet<number | undefined>,
  replicas: number,
): Promise<void> {
  const addedCount = replicas - (before.Spec.Mode.Replicated?.Replicas ?? 0);
  const progress = new Progress(session);
  const pause = adaptivePollDelay(session.interrupted, pollMs);
  if (addedCount < 0) await warnOfObsoleteTasks(session, "service", before.Spec.Name);
  if (addedCount <= 0) return;
  do {
    const tasks = await withRetry(session, () => tasksInSlots(session, before.ID));
    const added = tasks.filter(({ Slot }) => !previousSlots.has(Slot));
    const running = added.filter(({ Status }) => Status.State === "running").length;
    progress.show([
      `added replicas: ${running} out of ${addedCount} tasks`,
      ...new Set(added.flatMap(({ Status }) => Status.Err || [])),
    ]);
    if (running >= addedCount) return;
    const ended = added.find(hasEnded);
    if (ended)
      throw await buildTaskError(
        session,
        `an added replica of service ${before.Spec.Name} has ended`,
        ended.ID,
      );
  } while (await pause());
}

/** The tasks of a service, without those of slots that were scaled away. */
export async function tasksInSlots({ client }: Session, service: string): Promise<TaskJson[]> {
  const tasks = await client.tasks.list({ filters: filterQuery([], { service: [service] }) });
  return tasks.filter(({ DesiredState }) => DesiredState !== "remove");
}
