import { isSettled } from "../../../api/wire/reasons.ts";
import { isJob, type ServiceJson } from "../../../api/wire/service.ts";
import { ignoring } from "../../../client/routes/api-error.ts";
import { progressReporter } from "../../../operations/progress.ts";
import { withRetry } from "../../../operations/retry-request.ts";
import type { Session } from "../../session.ts";
import { retryUntilTimeout } from "../each-host.ts";
import { callWithTimeout } from "../examine-hosts.ts";

/** Task counts by service ID. */
export type TaskCounts = ReadonlyMap<string, number>;

/**
 * The baseline for `awaitServices`. Counts running tasks by default, so that an already broken service does not block
 * the wait.
 */
export async function countTasks(
  session: Session,
  which: "RunningTasks" | "DesiredTasks" = "RunningTasks",
): Promise<TaskCounts> {
  const longRunning = (await readServices(session)).filter(
    ({ Spec }) => !isJob(Spec) && Spec.TaskTemplate.RestartPolicy?.Condition !== "none",
  );
  return new Map(longRunning.map(({ ID, ServiceStatus }) => [ID, ServiceStatus?.[which] ?? 0]));
}

/** Waits until each service runs as many tasks as `before`, or its desired count if that is lower. */
export function awaitServices(
  session: Session,
  before: TaskCounts,
  timeoutMs: number,
): Promise<void> {
  return waitWhileAny(
    session,
    timeoutMs,
    "the tasks",
    ({ ID, ServiceStatus: status }) =>
      (status?.RunningTasks ?? 0) < Math.min(before.get(ID) ?? 0, status?.DesiredTasks ?? 0),
  );
}

/** Rebalances the services with several replicas, and waits for that. */
export async function spreadReplicas(session: Session, timeoutMs: number): Promise<void> {
  const ids = (await readServices(session)).filter(canSpread).map(({ ID }) => ID);
  for (const id of ids)
    await withRetry(session, () => session.client.services.rebalance(id)).catch(ignoring(404));
  await waitWhileAny(
    session,
    timeoutMs,
    "the spreading",
    ({ ID, Rebalancing }) => ids.includes(ID) && Rebalancing === true,
  );
}

// The leader does not rebalance a service that is short of tasks or is being updated.
function canSpread(service: ServiceJson): boolean {
  const { Spec, ServiceStatus } = service;
  const { RunningTasks = 0, DesiredTasks = 0 } = ServiceStatus ?? {};
  return (
    Spec.Mode.Replicated !== undefined &&
    DesiredTasks > 1 &&
    RunningTasks >= DesiredTasks &&
    isSettled(service)
  );
}

function waitWhileAny(
  session: Session,
  timeoutMs: number,
  what: string,
  isPending: (service: ServiceJson) => boolean,
): Promise<void> {
  const showProgress = progressReporter(session);
  return retryUntilTimeout(session, timeoutMs, async () => {
    const names = (await readServices(session)).filter(isPending).map(({ Spec }) => Spec.Name);
    if (names.length === 0) return;
    showProgress([`Waiting for ${what} of ${names.join(", ")}`]);
    throw new Error(
      `the time for ${what} of ${names.join(", ")} is over.\n"skep service ps ${names[0]}" says why.`,
    );
  });
}

function readServices(session: Session): Promise<ServiceJson[]> {
  return withRetry(session, () =>
    callWithTimeout((options) => session.client.services.list({ ...options, status: true })),
  );
}
