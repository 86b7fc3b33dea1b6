import type { Command } from "commander";
import type {
  ReleaseCreatedJson,
  ReleaseOptionsJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { retry } from "../../base/async/retry.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { changesOfRelease } from "../../project/plan/object-changes.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import type { UndoGuard } from "../checkout/undo-guard.ts";
import { Interrupted } from "../exit-code.ts";
import { confirm, mayAsk } from "../input/confirm.ts";
import { jsonOption } from "../output/json-option.ts";
import { reportUnchecked } from "../plan/unchecked-images.ts";
import type { Session, WaitFlags } from "../session.ts";
import { whileLending } from "../stacks/lend-logins.ts";
import { createRelease } from "../stacks/release-calls.ts";
import type { DiffSession } from "./diff-json.ts";
import { followRelease } from "./follow-release.ts";
import { changesText } from "./release-texts.ts";
import { type Outcome, reportServing } from "./serving.ts";
import { shownDiff, type ValueFlags, withValueFlag } from "./shown-values.ts";

const attemptsMax = 3;
/** The exit code of diffs and dry runs when something differs. */
export const changesExitCode = 2;
export const defaultTimeout = "10m";

/** The flags that `deploy`, `env` and `rollback` share. */
export interface ReleaseFlags extends ValueFlags, WaitFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly prune?: boolean;
  readonly waitTimeout: string;
}

export function withReleaseFlags(command: Command): Command {
  return withValueFlag(command)
    .option("--dry-run", "only show the changes (exit code 2 if there are any)")
    .addOption(jsonOption())
    .option("-y, --yes", "go on without a question")
    .option("-d, --detach", "do not wait for the outcome")
    .option("-q, --quiet", "show only the outcome")
    .option(
      "--wait-timeout <duration>",
      "go back if a service makes no progress for this time",
      defaultTimeout,
    );
}

export function withPruneFlag(command: Command): Command {
  return command.option(
    "--prune",
    "also remove the stack's services that are not part of the present release",
  );
}

/** In nanoseconds. Throws INVALID_ARGUMENT. */
export function timeoutOf({ waitTimeout }: ReleaseFlags): number {
  const nanos = parseDuration("--wait-timeout", waitTimeout);
  if (nanos >= 1e9 && nanos <= 7 * 24 * 3600e9) return nanos;
  throw invalid("--wait-timeout", waitTimeout, "between 1s and 168h");
}

/** Begins `run` again if the leader finds that the stack has changed since `run` read it. */
export async function replanning<T>(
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
  /** A service mounts an external volume that no node has. The user has been warned. */
  readonly mountsMissingVolume?: boolean;
}

/**
 * Asks the leader for a release, or for its dry run, and names what it undoes of others. In a terminal it first asks about
 * that, and about data that services would no longer find. Throws if that is refused, with nothing changed.
 */
export async function submit(
  session: Session,
  stack: string,
  request: ReleaseRequestJson | ReleaseOptionsJson,
  flags: ReleaseFlags,
  { guard, to, mountsMissingVolume = false }: SubmitOptions = {},
): Promise<ReleaseCreatedJson> {
  const { dryRun = false } = flags;
  const body = { ...request, Timeout: timeoutOf(flags) };
  if (session.interrupted.aborted)
    throw new Interrupted(
      `interrupted: nothing was ${to === undefined ? "deployed" : "rolled back"}`,
    );
  if (!dryRun)
    session.setUnfinished?.(`\`skep stack history ${stack}\` shows whether a release has begun`);
  const mayStop = mayAsk(flags) || (guard?.onUndo === "refuse" && guard.hasCandidates);
  const first = await createRelease(session, stack, body, { isDryRun: dryRun || mayStop, to });
  const { Release: planned, Unchanged, DataChanges: ofData = [] } = first;
  const lines = Unchanged ? [] : (guard?.undoneBy(planned) ?? []);
  if (lines.length > 0 && guard?.onUndo === "refuse") {
    if (!dryRun)
      throw new Error(
        [...lines, "nothing was deployed; if you mean it, add --on-undo warn"].join("\n"),
      );
    lines.push("the deploy would be refused for that, unless you add --on-undo warn");
  }
  for (const line of lines) session.warn(line);
  if (dryRun || !mayStop) return first;
  for (const text of ofData) session.warn(text);
  const risksData = ofData.length > 0 || (mountsMissingVolume && !Unchanged);
  if (risksData || (lines.length > 0 && guard?.onUndo === "ask"))
    await confirm("Deploy anyway?", flags);
  const created = await createRelease(session, stack, body, { isDryRun: false, to });
  return { ...created, Warnings: created.Warnings.filter((text) => !ofData.includes(text)) };
}

/** Shows the changes of a new release and waits for it. Resolves with whether it was seen to serve. */
export async function carryOut(
  session: DiffSession,
  created: ReleaseCreatedJson,
  flags: Partial<ReleaseFlags>,
  {
    plan,
    untouched = [],
    seen,
  }: Pick<Outcome, "seen"> & {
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
    : shownDiff(changesText(release, flags.showValues ?? false), flags);
  const looksSame = changes === "" && (Unchanged || flags.dryRun);
  const isUnsure = looksSame && plan !== undefined && reportUnchecked(session, plan);
  session.printJson?.(Unchanged ? [] : changesOfRelease(release));
  const timeoutMs =
    flags.dryRun || flags.detach
      ? 0
      : timeoutOf({ waitTimeout: flags.waitTimeout ?? defaultTimeout }) / 1e6;
  const outcome = { isUnchanged: Unchanged && !isUnsure, timeoutMs, untouched };
  if (Unchanged) {
    await reportServing(session, release, { ...outcome, seen });
    return false;
  }
  if (flags.dryRun) {
    if (!isUnsure) session.print(changes || "no changes");
    if (changes !== "") process.exitCode = changesExitCode;
    else if (!isUnsure) session.print(`release ${release.Number} would only be recorded`);
    return false;
  }
  const title = `release ${release.Number} of stack ${Stack}${RollbackTo ? `, a rollback to ${RollbackTo}` : ""}`;
  if (!flags.quiet || flags.detach) session.print(`Deploying ${title}`);
  if (!flags.quiet && changes !== "") session.print(changes);
  if (flags.detach) return false;
  const ended = await whileLending(session, release, () =>
    followRelease(session, release, flags.quiet ?? false),
  );
  return await reportServing(session, ended, outcome);
}
