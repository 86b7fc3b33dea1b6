import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import { ApiError, ignoring } from "../../client/routes/api-error.ts";
import { checkOrphans } from "../../project/plan/handovers.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import { parseDuration } from "../../project/values/values.ts";
import { fetchOnUndoSetting } from "../guard/deployed-setting.ts";
import { canFailPermanently } from "../plan/failed-jobs.ts";
import { keptFileLines } from "../plan/kept-files.ts";
import { readLogins } from "../plan/make-plan.ts";
import type { ReleaseEvent } from "../releases/events.ts";
import { followRelease } from "../releases/follow-release.ts";
import {
  defaultTimeout,
  gracePeriodsOf,
  type ReleaseOptions,
  submitRelease,
} from "../releases/submit.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { withDelegatedLogins } from "../stacks/delegate-logins.ts";
import { createRelease, listReleases } from "../stacks/release-calls.ts";
import { warnOfObsoleteTasks } from "../wait/unconfirmed-stops.ts";
import { type WaitEnd, waitForService } from "../wait/wait.ts";
import { followTransient, objectLines, stepLine } from "./follow-transient.ts";
import { type PlannedStack, undoneValues } from "./plan-files.ts";

/** The leader gives up this much later than the client, and so only if the client is gone. */
const leaderSlackMs = 60_000;
const releaseTimeoutMaxMs = 7 * 24 * 3600_000;

export interface StackDeployOptions extends ReleaseOptions {
  /** With `true`, only dependencies are awaited. With `false`, all services are. By default, jobs are too. */
  readonly detach?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** `--wait-timeout` of `stack deploy`, which may be any duration. Throws INVALID_ARGUMENT. */
export function waitTimeoutMsOf({ waitTimeout = defaultTimeout }: ReleaseOptions): number {
  return parseDuration("--wait-timeout", waitTimeout) / 1e6;
}

/**
 * Has the leader deploy the plan as a transient release, and waits as far as the options say. Undoes nothing.
 * It calls `onWritten` before a wait that has no time limit.
 */
export async function deployStack(
  session: OperationSession<ReleaseEvent | WaitEnd>,
  planned: PlannedStack,
  options: StackDeployOptions,
  onWritten = () => {},
): Promise<void> {
  const { stack, plan } = planned;
  const { detach, prune = false, quiet = false } = options;
  const timeoutMs = waitTimeoutMsOf(options);
  const graceMs = gracePeriodsOf(options);
  for (const text of [...plan.warnings, ...(prune ? [] : checkOrphans(plan))])
    session.emit(warning(text));
  const {
    Release: release,
    Unchanged,
    Warnings,
    KeptFiles,
  } = await submit(session, planned, options);
  for (const text of Warnings) session.emit(warning(text));
  for (const line of [
    ...(Unchanged ? [] : objectLines(release)),
    ...keptFileLines(KeptFiles, plan),
  ])
    session.emit(notice(line));
  if (release.Transient)
    await withDelegatedLogins(session, release, () =>
      followTransient(session, release, plan, { timeoutMs, graceMs }),
    );
  else if (!Unchanged) {
    // The previous release knows no transient releases, and has begun an ordinary one.
    session.emit(
      warning(
        `the managers are not upgraded yet, so this is release ${release.Number} of stack ${stack}, which is undone if it fails`,
      ),
    );
    for (const step of release.Services) session.emit(notice(stepLine(step, plan)));
    await withDelegatedLogins(session, release, () =>
      followRelease(session, release, true, graceMs),
    );
  }
  if (prune && plan.orphans.length > 0) await warnOfObsoleteTasks(session, "stack", stack);
  const written = Unchanged ? [] : release.Services.filter(({ Action }) => Action !== "keep");
  // Jobs come first, because other services may never become healthy after a job has failed.
  const jobs = plan.services.filter(canFailPermanently);
  if (detach === false) {
    onWritten();
    for (const { name, present } of new Set([...jobs, ...plan.services]))
      await waitForService(
        session,
        present?.ID ?? (await session.client.services.inspect(name)).ID,
        { quiet },
      );
  } else if (detach === undefined) {
    const untilMs = session.now() + timeoutMs;
    for (const { name } of jobs.filter((job) => written.some(({ Name }) => Name === job.name))) {
      if (!quiet) session.emit(notice(`Waiting for job ${name}`));
      await waitForService(session, name, { quiet, untilMs });
    }
  }
}

async function submit(
  session: OperationSession<ReleaseEvent>,
  planned: PlannedStack,
  options: StackDeployOptions,
) {
  const { stack, plan, model, accept } = planned;
  const logins = options.withRegistryAuth ? await readLogins(planned) : undefined;
  // Without the images' build keys and the compose file, which only the history needs.
  const { Compose: _, ...content } = releaseContent(
    stack,
    plan,
    { model, images: new Map() },
    logins,
  );
  const request = { ...content, Transient: true, Prune: options.prune ? "all" : "none" } as const;
  const [undone] = await Promise.all([
    undoneValues(session, planned),
    checkKeepsHistory(session, stack, request),
  ]);
  const leaderTimeoutMs = Math.min(waitTimeoutMsOf(options) + leaderSlackMs, releaseTimeoutMaxMs);
  return await submitRelease(
    session,
    stack,
    request,
    { ...options, accept, waitTimeout: `${Math.ceil(leaderTimeoutMs)}ms` },
    {
      guard: {
        setting: model.onUndo ?? (await fetchOnUndoSetting(session, stack)),
        releases: [],
        hasCandidates: undone.length > 0,
        undoneBy: () => undone,
      },
    },
  ).catch((error: unknown) => {
    // Docker's `stack deploy` stops halfway at a refusal, so say that this one has not begun.
    if (error instanceof ApiError && [400, 409].includes(error.status))
      error.message += "\nnothing was deployed";
    throw error;
  });
}

// The previous release makes an ordinary release, whose services the project's next `skep deploy` would remove.
async function checkKeepsHistory(
  session: OperationSession,
  stack: string,
  request: ReleaseRequestJson,
): Promise<void> {
  if (!(await listReleases(session, stack)).some(({ Files }) => Files.length > 0)) return;
  // The deploy itself reports a refusal.
  const planned = await createRelease(session, stack, request, { isDryRun: true }).catch(
    ignoring(400, 403, 409),
  );
  if (planned && !planned.Release.Transient && !planned.Unchanged)
    throw new Error(
      `stack ${stack} has releases of \`skep deploy\`, with which the managers of the previous release would mix this deploy; upgrade them first, or use \`docker stack deploy\``,
    );
}
