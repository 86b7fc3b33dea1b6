import type { ServiceJson } from "../../../api/wire/service.ts";
import { ignoring } from "../../../client/routes/api-error.ts";
import { Progress } from "../../output/progress.ts";
import { patiently } from "../../patiently.ts";
import { isJob } from "../../rollout/judge.ts";
import type { Session } from "../../session.ts";
import { persistently } from "../each-host.ts";
import { ask } from "../examine-hosts.ts";

/** Numbers of tasks, by the ids of their services. */
export type TaskCounts = ReadonlyMap<string, number>;

/** The tasks that shall run again later. So a service that is broken already holds nothing up. */
export async function countTasks(
  session: Session,
  which: "RunningTasks" | "DesiredTasks" = "RunningTasks",
): Promise<TaskCounts> {
  const lasting = (await readServices(session)).filter(
    ({ Spec }) => !isJob(Spec) && Spec.TaskTemplate.RestartPolicy?.Condition !== "none",
  );
  return new Map(lasting.map(({ ID, ServiceStatus }) => [ID, ServiceStatus?.[which] ?? 0]));
}

/** Waits until each service runs as many tasks as `before`, or all that it wants. */
export function awaitServices(
  session: Session,
  before: TaskCounts,
  timeoutMs: number,
): Promise<void> {
  return awaitNone(
    session,
    timeoutMs,
    "the tasks",
    ({ ID, ServiceStatus: now }) =>
      (now?.RunningTasks ?? 0) < Math.min(before.get(ID) ?? 0, now?.DesiredTasks ?? 0),
  );
}

/** Rebalances the services with several replicas, and waits for that. */
export async function spreadReplicas(session: Session, timeoutMs: number): Promise<void> {
  const ids = (await readServices(session)).filter(canSpread).map(({ ID }) => ID);
  for (const id of ids)
    await patiently(session, () => session.client.services.rebalance(id)).catch(ignoring(404));
  await awaitNone(
    session,
    timeoutMs,
    "the spreading",
    ({ ID, Rebalancing }) => ids.includes(ID) && Rebalancing === true,
  );
}

// The leader moves no task of a service that lacks one, or is in an update.
function canSpread({ Spec, ServiceStatus, UpdateStatus }: ServiceJson): boolean {
  const { RunningTasks = 0, DesiredTasks = 0 } = ServiceStatus ?? {};
  const isSettled = ["completed", "rollback_completed"].includes(
    UpdateStatus?.State || "completed",
  );
  return (
    Spec.Mode.Replicated !== undefined &&
    DesiredTasks > 1 &&
    RunningTasks >= DesiredTasks &&
    isSettled
  );
}

function awaitNone(
  session: Session,
  timeoutMs: number,
  what: string,
  isLate: (service: ServiceJson) => boolean,
): Promise<void> {
  const progress = new Progress(session);
  return persistently(session, timeoutMs, async () => {
    const names = (await readServices(session)).filter(isLate).map(({ Spec }) => Spec.Name);
    if (names.length === 0) return;
    progress.show([`Waiting for ${what} of ${names.join(", ")}`]);
    throw new Error(
      `the time for ${what} of ${names.join(", ")} is over.\n"skep service ps ${names[0]}" says why.`,
    );
  });
}

function readServices(session: Session): Promise<ServiceJson[]> {
  return patiently(session, () =>
    ask((options) => session.client.services.list({ ...options, status: true })),
  );
}
