import { stackLabel } from "../../api/syntax/stack-label.ts";
import { temporaryRunIn } from "../../api/syntax/temporary-label.ts";
import { isJob, type ServiceJson, type ServiceSpecJson } from "../../api/wire/service.ts";
import { ClusterError } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { Interrupted, type OperationSession } from "../session.ts";
import { listReleases, throwIfReleaseInProgress } from "../stacks/release-calls.ts";
import { listServicesWithStatus } from "../stacks/stack-state.ts";
import type { ServiceSession } from "./service-event.ts";
import { updateService, type WriteOptions } from "./write-service.ts";

/** Replaces the tasks of one service after the other, as an update would. A job runs again. */
export async function restartServices(
  session: ServiceSession,
  names: readonly string[],
  options: WriteOptions,
): Promise<void> {
  for (const name of names) {
    const stack = (await session.client.services.inspect(name)).Spec.Labels[stackLabel];
    // A release in progress would treat the restart as a conflicting change, and fail.
    if (stack) throwIfReleaseInProgress(await listReleases(session, stack).catch(() => []));
  }
  for (const name of new Set(names)) {
    if (session.interrupted.aborted)
      throw new Interrupted(
        `interrupted before the restart of ${names.slice(names.indexOf(name)).join(", ")}`,
      );
    session.emit({ kind: "service-restarting", name });
    await updateService(session, name, withForcedUpdate, {
      ...options,
      force: true,
      isRestart: true,
    });
  }
}

/** The services that a restart of the whole stack restarts. Throws NOT_FOUND if there are none. */
export async function servingServiceNames(
  session: OperationSession,
  stack: string,
): Promise<string[]> {
  const names = (await listServicesWithStatus(session, stack))
    .filter(isMeantToServe)
    .map(({ Spec }) => Spec.Name);
  if (names.length > 0) return names.sort(byText);
  throw new ClusterError(
    "NOT_FOUND",
    `stack ${stack} has no running service; \`skep deploy\` starts it`,
  );
}

// A script whose run has failed, was cancelled or was rolled back must not run unless it is named.
function isMeantToServe({ Spec, Stopped, Standing, AwaitsRun }: ServiceJson): boolean {
  const hasEnded = Standing?.State === "completed" || Standing?.State === "stopped";
  return !(isJob(Spec) || Stopped || hasEnded || AwaitsRun || temporaryRunIn(Spec.Labels));
}

function withForcedUpdate(spec: ServiceSpecJson): ServiceSpecJson {
  const ForceUpdate = spec.TaskTemplate.ForceUpdate + 1;
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } };
}
