import { type Command, Option } from "commander";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { isReleaseInProgress } from "../../api/wire/release.ts";
import { awaitSubmitted } from "../../operations/releases/await-submitted.ts";
import {
  awaitRelease,
  hasMigration,
  migrationNote,
  notRolledBackNotes,
} from "../../operations/releases/follow-release.ts";
import {
  gracePeriodsOf,
  parseWaitTimeout,
  submitRelease,
} from "../../operations/releases/submit.ts";
import { planRollback } from "../../operations/rollback/plan-rollback.ts";
import type { RollbackFlags } from "../../operations/rollback/rollback-run.ts";
import { Interrupted } from "../../operations/session.ts";
import { cancelRelease, listReleases } from "../../operations/stacks/release-calls.ts";
import { readValuesIfAllowed } from "../../operations/stacks/stored-values.ts";
import { warnOfObsoleteTasks } from "../../operations/wait/unconfirmed-stops.ts";
import { invalid } from "../../project/values/values.ts";
import { resolveStackName, withProjectFlags } from "../project/open-project.ts";
import { defaultStackHelp } from "../project/stack-and-services.ts";
import type { OpenSession, Session } from "../session.ts";
import { diffSession } from "./diff-json.ts";
import { withPruneFlag, withReleaseFlags } from "./release-flags.ts";
import { releaseSession } from "./show-release.ts";

/** Adds `rollback`, which is a command of both `skep` and `skep stack`. */
export function addRollback(parent: Command, open: OpenSession): void {
  withReleaseFlags(
    withPruneFlag(withProjectFlags(parent.command("rollback")))
      .description(
        "Return a stack to an earlier release, or undo a running deploy; a migration is not undone",
      )
      .argument("[stack]", defaultStackHelp)
      .option(
        "--to <release>",
        "number of the release (default: the last successful one before the current release)",
      )
      .addOption(
        new Option(
          "--cancel <release>",
          "only undo this release, and only if it is still being deployed",
        ).conflicts("to"),
      )
      .addOption(
        new Option(
          "--restore-values",
          "also restore the secrets and stored variables of the earlier release",
        ).conflicts(["keepVariables", "cancel"]),
      )
      .option("--keep-variables", "pass over a release that changed only secrets or variables")
      .option("--keep-changes", "keep what was changed by hand; implies --keep-variables")
      .option("--allow-downgrade", "also return services with data to their earlier images"),
  ).action((name: string | undefined, flags: RollbackFlags) =>
    rollback(diffSession(open(), flags), name, flags),
  );
}

export function parseReleaseNumber(name: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw invalid(name, text, "the number of a release, as `skep stack history` shows it");
}

async function rollback(
  session: Session,
  name: string | undefined,
  flags: RollbackFlags,
): Promise<void> {
  parseWaitTimeout(flags);
  // 0 leaves the choice of the release to the leader.
  const to = flags.to === undefined ? 0 : parseReleaseNumber("--to", flags.to);
  const cancelled =
    flags.cancel === undefined ? undefined : parseReleaseNumber("--cancel", flags.cancel);
  const stack = await resolveStackName(name, flags);
  const [releases, values] = await Promise.all([
    listReleases(session, stack),
    readValuesIfAllowed(session, stack),
  ]);
  const [newest] = releases;
  session.hide?.(values?.Hidden ?? []);
  if (session.interrupted.aborted) throw new Interrupted("interrupted: nothing was rolled back");
  const isRunning = newest !== undefined && isReleaseInProgress(newest);
  if (cancelled !== undefined && !(isRunning && newest.Number === cancelled))
    return session.print(
      `Release ${cancelled} of stack ${stack} is not being deployed, so nothing was undone.`,
    );
  if (to === 0 && isRunning) return await undoRunningDeploy(session, newest, flags);
  const plan = await planRollback({ session, stack, releases, values, flags }, to);
  const created = await submitRelease(releaseSession(session, flags), stack, plan.request, flags, {
    to: plan.to,
  });
  await awaitSubmitted(releaseSession(session, flags), created, flags);
  if (!created.Unchanged) session.print(migrationNote);
}

async function undoRunningDeploy(
  session: Session,
  release: ReleaseJson,
  flags: RollbackFlags,
): Promise<void> {
  const title = `release ${release.Number} of stack ${release.Stack}`;
  if (flags.dryRun) throw new Error(`${title} is being deployed, and a rollback would undo it`);
  if (flags.restoreValues || flags.keepChanges || flags.allowDowngrade || flags.onUndo)
    session.warn(
      "--restore-values, --keep-changes, --allow-downgrade and --on-undo do not apply when a running deploy is undone",
    );
  await cancelRelease(session, release.Stack, release.Number);
  session.print(`Undoing ${title}, which was being deployed`);
  const ended = flags.detach
    ? undefined
    : await awaitRelease(
        releaseSession(session, flags),
        release,
        flags.quiet ?? false,
        gracePeriodsOf(flags),
      );
  if (ended) await warnOfObsoleteTasks(session, "stack", release.Stack);
  const stuck = ended?.Progress?.find(({ State }) => State === "failed");
  for (const line of ended ? notRolledBackNotes(ended) : []) session.warn(line);
  if (hasMigration(release)) session.print(migrationNote);
  if (stuck !== undefined) throw new Error(`on the way back: ${stuck.Note}`);
}
