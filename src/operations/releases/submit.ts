import type { Command } from "commander";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type {
  ReleaseCreatedJson,
  ReleaseOptionsJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { retry } from "../../base/async/retry.ts";
import type { DiffSession } from "../../cli/deploy/diff-json.ts";
import { mayAsk } from "../../cli/input/confirm.ts";
import { withChangeGuardFlags } from "../../cli/input/guard-flags.ts";
import { jsonOption } from "../../cli/output/json-option.ts";
import { redactDiff, type ValueFlags, withValueFlag } from "../../cli/output/redact-values.ts";
import type { Session, WaitFlags } from "../../cli/session.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { changesOfRelease } from "../../project/plan/object-changes.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import type { UndoGuard } from "../checkout/undo-guard.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { clientFindings } from "../guard/client-findings.ts";
import { fetchOnUndoSetting } from "../guard/deployed-setting.ts";
import { guardedWrite, onlyAccepting } from "../guard/guarded-writes.ts";
import { reviewFindings } from "../guard/review-findings.ts";
import { reportUncheckedImages } from "../plan/unchecked-images.ts";
import { Interrupted } from "../session.ts";
import { withDelegatedLogins } from "../stacks/delegate-logins.ts";
import { createRelease } from "../stacks/release-calls.ts";
import { type GracePeriods, releaseGraceMs } from "../wait/outcome.ts";
import { followRelease } from "./follow-release.ts";
import { changesText } from "./release-texts.ts";
import { reportServing, type ServingCheckOptions } from "./serving.ts";

const attemptsMax = 3;
/** The exit code of diffs and dry runs when something differs. */
export const changesExitCode = 2;
export const defaultTimeout = "10m";

/** The flags that `deploy`, `env` and `rollback` share. */
export interface ReleaseFlags extends ValueFlags, WaitFlags, ChangeGuardFlags {
  readonly prune?: boolean;
  /** If it is given, the command waits that long even for a service that is blocked. */
  readonly waitTimeout?: string;
}

export function withReleaseFlags(command: Command): Command {
  return withValueFlag(withChangeGuardFlags(command))
    .option("--dry-run", "only show the changes (exit code 2 if there are any)")
    .addOption(jsonOption())
    .option("-d, --detach", "do not wait for the outcome")
    .option("-q, --quiet", "show only the outcome")
    .option(
      "--wait-timeout <duration>",
      `roll back if a service makes no progress for this time (default: ${defaultTimeout})`,
    );
}

export function withPruneFlag(command: Command): Command {
  return command.option(
    "--prune",
    "also remove the stack's services that are not part of the current release",
  );
}

/** Validates `--wait-timeout` and returns it in nanoseconds. Throws INVALID_ARGUMENT. */
export function parseWaitTimeout({
  waitTimeout = defaultTimeout,
}: Pick<ReleaseFlags, "waitTimeout">): number {
  const nanos = parseDuration("--wait-timeout", waitTimeout);
  if (nanos >= 1e9 && nanos <= 7 * 24 * 3600e9) return nanos;
  throw invalid("--wait-timeout", waitTimeout, "between 1s and 168h");
}

/** How long a blocker may last. A user who gives `--wait-timeout` has chosen to wait that long. */
export function gracePeriodsOf({ waitTimeout }: Pick<ReleaseFlags, "waitTimeout">): GracePeriods {
  return waitTimeout === undefined ? releaseGraceMs : {};
}

/** Retries `run` if the leader reports that the stack has changed since `run` read it. */
export async function retryIfStackChanged<T>(
  session: Session,
  stack: string,
  run: () => Promise<T>,
): Promise<T> {
  return await retry(run, {
    when: (error) => hasReason(error, "stack-changed"),
    attemptsMax,
    onRetry: () => session.warn(`stack ${stack} has changed meanwhile, so the plan is made again`),
  });
}

interface SubmitOptions {
  readonly guard?: UndoGuard;
  /** The release to roll back to. */
  readonly to?: number;
}

/**
 * Submits a release (or a dry run) to the leader through the change guard, which confirms or refuses risky changes. If
 * the release is refused, throws without changing anything.
 */
export async function submitRelease(
  session: Session,
  stack: string,
  request: ReleaseRequestJson | ReleaseOptionsJson,
  flags: ReleaseFlags,
  { guard, to }: SubmitOptions = {},
): Promise<ReleaseCreatedJson> {
  const { dryRun = false } = flags;
  const body = { ...request, Timeout: parseWaitTimeout(flags) };
  if (session.interrupted.aborted)
    throw new Interrupted(
      `interrupted: nothing was ${to === undefined ? "deployed" : "rolled back"}`,
    );
  if (!dryRun)
    session.setUnfinished?.(`\`skep stack history ${stack}\` shows whether a release has begun`);
  const send = (isDryRun: boolean, { headers }: RequestExtras) =>
    createRelease(session, stack, body, { isDryRun, to, headers });
  const setting = guard && (await resolveOnUndo(session, stack, request, guard));
  const options = {
    setting,
    noun: to === undefined ? "deploy" : "rollback",
    readsFiles: guard !== undefined,
  } as const;
  const write = (reviewed: readonly GuardFindingJson[] = []) =>
    guardedWrite(session, flags, (extras) => send(false, extras), options, reviewed);
  // The leader's own findings need no dry run.
  if (!dryRun && !mayAsk(flags) && !guard?.hasCandidates) return await write();
  // The answers decide which protections a rollback keeps.
  const planned = await send(true, onlyAccepting(to === undefined ? {} : flags));
  const { Unchanged, Release, Findings = [] } = planned;
  const ownFindings = guard?.undoneBy(planned) ?? [];
  const undone = clientFindings(
    stack,
    ownFindings,
    Unchanged ? [] : Release.Services,
    session.now(),
  );
  await reviewFindings(session, [...undone, ...Findings], flags, options);
  return dryRun ? planned : await write(Findings);
}

// The on-undo setting. Falls back to the deployed one if a compose file was left out, since that file may be the one
// that says `refuse`.
async function resolveOnUndo(
  session: Session,
  stack: string,
  { Files = [] }: Partial<ReleaseRequestJson>,
  { setting, releases }: UndoGuard,
): Promise<OnUndo> {
  const currentRelease = releases.find(({ State }) => State === "deployed");
  const lacksFile = currentRelease?.Files.some((file) => !Files.includes(file));
  return (
    setting ?? (lacksFile ? await fetchOnUndoSetting(session, stack, releases) : undefined) ?? "ask"
  );
}

/** Prints a new release's changes and waits for it. Resolves with true if it was confirmed to be serving. */
export async function showAndAwaitRelease(
  session: DiffSession,
  created: ReleaseCreatedJson,
  flags: Partial<ReleaseFlags>,
  {
    plan,
    untouched = [],
    recentServices,
  }: Pick<ServingCheckOptions, "recentServices"> & {
    readonly plan?: StackPlan;
    readonly untouched?: readonly string[];
  } = {},
): Promise<boolean> {
  const { Release: release, Unchanged, Warnings } = created;
  const { Stack, RollbackTo } = release;
  session.setUnfinished?.(undefined);
  for (const warning of Warnings) session.warn(warning);
  const changes = Unchanged
    ? ""
    : redactDiff(changesText(release, flags.showValues ?? false), flags);
  const looksSame = changes === "" && (Unchanged || flags.dryRun);
  // Do not claim "no changes" if a registry could not be asked for newer images.
  const hasUncheckedImages =
    looksSame && plan !== undefined && reportUncheckedImages(session, plan);
  session.printJson?.(Unchanged ? [] : changesOfRelease(release));
  const shouldWait = !flags.dryRun && !flags.detach;
  const timeoutMs = shouldWait ? parseWaitTimeout(flags) / 1e6 : 0;
  const graceMs = gracePeriodsOf(flags);
  const checkOptions = {
    isUnchanged: Unchanged && !hasUncheckedImages,
    timeoutMs,
    graceMs,
    untouched,
  };
  if (Unchanged) {
    await reportServing(session, release, { ...checkOptions, recentServices });
    return false;
  }
  if (flags.dryRun) {
    if (!hasUncheckedImages) session.print(changes || "no changes");
    if (changes !== "") process.exitCode = changesExitCode;
    else if (!hasUncheckedImages) session.print(`release ${release.Number} would only be recorded`);
    return false;
  }
  const title = `release ${release.Number} of stack ${Stack}${RollbackTo ? `, a rollback to ${RollbackTo}` : ""}`;
  if (!flags.quiet || flags.detach) session.print(`Deploying ${title}`);
  if (!flags.quiet && changes !== "") session.print(changes);
  if (flags.detach) return false;
  const ended = await withDelegatedLogins(session, release, () =>
    followRelease(session, release, flags.quiet ?? false, graceMs, untouched),
  );
  return await reportServing(session, ended, checkOptions);
}
