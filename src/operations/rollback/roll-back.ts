import { isReleaseInProgress, type ReleaseJson } from "../../api/wire/release.ts";
import { awaitSubmitted, type ReleaseOutcome } from "../releases/await-submitted.ts";
import type { ReleaseSession } from "../releases/events.ts";
import {
  awaitRelease,
  hasMigration,
  migrationNote,
  notRolledBackNotes,
} from "../releases/follow-release.ts";
import { gracePeriodsOf, submitRelease } from "../releases/submit.ts";
import { Interrupted, notice, warning } from "../session.ts";
import { cancelRelease, listReleases } from "../stacks/release-calls.ts";
import { readValuesIfAllowed } from "../stacks/stored-values.ts";
import { warnOfObsoleteTasks } from "../wait/unconfirmed-stops.ts";
import { planRollback } from "./plan-rollback.ts";
import type { RollbackOptions } from "./rollback-run.ts";

/**
 * Returns a stack to an earlier release. Without `to`, it only undoes a deploy that is in progress. That makes no
 * release, so the outcome is then undefined.
 */
export async function rollBack(
  session: ReleaseSession,
  stack: string,
  options: RollbackOptions,
): Promise<ReleaseOutcome | undefined> {
  const { to, cancel } = options;
  const [releases, values] = await Promise.all([
    listReleases(session, stack),
    readValuesIfAllowed(session, stack),
  ]);
  const [newest] = releases;
  session.hide?.(values?.Hidden ?? []);
  if (session.interrupted.aborted) throw new Interrupted("interrupted: nothing was rolled back");
  const running = newest && isReleaseInProgress(newest) ? newest : undefined;
  if (cancel !== undefined && running?.Number !== cancel) {
    session.emit(
      notice(`Release ${cancel} of stack ${stack} is not being deployed, so nothing was undone.`),
    );
    return undefined;
  }
  if (to === undefined && running) {
    await undoRunningDeploy(session, running, options);
    return undefined;
  }
  const plan = await planRollback({ session, stack, releases, values, flags: options });
  const created = await submitRelease(session, stack, plan.request, options, { to: plan.to });
  const outcome = await awaitSubmitted(session, created, options);
  if (!created.Unchanged) session.emit(notice(migrationNote));
  return outcome;
}

async function undoRunningDeploy(
  session: ReleaseSession,
  release: ReleaseJson,
  options: RollbackOptions,
): Promise<void> {
  const title = `release ${release.Number} of stack ${release.Stack}`;
  if (options.dryRun) throw new Error(`${title} is being deployed, and a rollback would undo it`);
  if (options.restoreValues || options.keepChanges || options.allowDowngrade || options.onUndo)
    session.emit(
      warning(
        "--restore-values, --keep-changes, --allow-downgrade and --on-undo do not apply when a running deploy is undone",
      ),
    );
  await cancelRelease(session, release.Stack, release.Number);
  session.emit(notice(`Undoing ${title}, which was being deployed`));
  const ended = options.detach
    ? undefined
    : await awaitRelease(session, release, options.quiet ?? false, gracePeriodsOf(options));
  if (ended) await warnOfObsoleteTasks(session, "stack", release.Stack);
  const stuck = ended?.Progress?.find(({ State }) => State === "failed");
  for (const text of ended ? notRolledBackNotes(ended) : []) session.emit(warning(text));
  if (hasMigration(release)) session.emit(notice(migrationNote));
  if (stuck !== undefined) throw new Error(`on the way back: ${stuck.Note}`);
}
