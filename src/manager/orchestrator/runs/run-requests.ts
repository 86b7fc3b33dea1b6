import { must } from "../../../base/assert.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { nameOf } from "../../../model/object-name.ts";
import { isReleaseInProgress, releasesOf, stackOfSpec } from "../../../model/releases.ts";
import { mayRunOnce } from "../../../model/runs/last-run.ts";
import { runsOf } from "../../../model/runs/run-history.ts";
import { isJob } from "../../../model/service-mode.ts";
import type { Transaction } from "../../../store/store-view.ts";
import type { Authorship } from "../revisions/next-history.ts";
import { withUpdatedSpec } from "../revisions/replace-spec.ts";
import { rolloutStateOf } from "../rollout-state.ts";
import { withCancellation, withRunEffect } from "./run-effect.ts";
import { decideRun, isAwaitedInStack } from "./run-facts.ts";

/**
 * Begins a run of the current spec of a job, or of a service that runs once, and returns warnings. Throws
 * FAILED_PRECONDITION for another service, for a stopped one, and during a release of its stack.
 */
export function askForRun(tx: Transaction, service: Service, write: Authorship): string[] {
  const [name, current] = [nameOf(service), must(service.spec, "the service's spec")];
  const stack = stackOfSpec(current);
  const hasRunBefore = mayRunOnce(current) && runsOf(service).some(({ oneOff }) => !oneOff);
  const endsByItself = hasRunBefore || isAwaitedInStack(tx, current);
  const effect = decideRun(tx, service, current, { cause: "request", endsByItself });
  if (effect !== "run")
    throw failedPrecondition(
      `service ${name} is no job, and has not run to its end; to replace its tasks, run \`skep service restart ${name}\``,
    );
  if (service.stopped)
    throw failedPrecondition(
      `service ${name} is stopped; to start it, run \`skep ${stack ? `stack start ${stack}` : "service restart"} ${name}\``,
    );
  const release = releasesOf(tx, stack).find(isReleaseInProgress);
  if (release !== undefined)
    throw failedPrecondition(
      `release ${release.number} of stack ${stack} is being deployed; try again when it has ended`,
    );
  // A service that is no job has no iterations, so it runs again as after a restart.
  const task = current.task && { ...current.task, forceUpdate: current.task.forceUpdate + 1 };
  const state = rolloutStateOf(tx, service, write.nowMs);
  const written = isJob(service)
    ? service
    : withUpdatedSpec(service, { ...current, task }, state, write);
  tx.update("service", withRunEffect(service, written, effect, { ...write, cause: "request" }));
  return service.lastRun?.isOtherVersion
    ? [`service ${name} runs in the version that was restored, although a later one has run`]
    : [];
}

/**
 * Cancels the run of a job, or of a service that runs once. Its tasks get their stop signal and grace period, and no
 * further attempt. `reason` completes "it was cancelled: ".
 */
export function cancelRun(tx: Transaction, service: Service, reason: string): void {
  tx.update("service", withCancellation(service, reason));
}
