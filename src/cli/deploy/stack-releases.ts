import type { Command } from "commander";
import { isUnderWay, type ReleaseCreatedJson } from "../../api/wire/release.ts";
import { changesBetween, changesOfRelease } from "../../project/plan/object-changes.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import { Interrupted } from "../exit-code.ts";
import { jsonOption } from "../output/json-option.ts";
import { reportUnchecked } from "../plan/unchecked-images.ts";
import { chosenStack, type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { ofProject, stackAndReleases } from "../project/stack-and-services.ts";
import { type OpenSession, printList, type Session, type WaitFlags } from "../session.ts";
import { whileLending } from "../stacks/lend-logins.ts";
import { cancelRelease, createRelease, getRelease, listReleases } from "../stacks/release-calls.ts";
import { hideStored } from "../stacks/stored-values.ts";
import { escapeControlInLines } from "../text/escape-control.ts";
import { checkFormat, formatHelp } from "../text/list.ts";
import { type DiffSession, diffSession } from "./diff-json.ts";
import { awaitRelease, followRelease, hasMigration, migrationNote } from "./follow-release.ts";
import {
  betweenText,
  byHandLines,
  changesText,
  detailsText,
  historyColumns,
  historyRows,
} from "./release-texts.ts";
import { type Outcome, readLapses, reportServing } from "./serving.ts";
import { shownDiff, type ValueFlags, withValueFlag } from "./shown-values.ts";

/** The exit code of diffs and dry runs when something differs. */
export const changesExitCode = 2;
export const defaultTimeout = "10m";

/** The flags that `deploy` and `stack rollback` share. */
export interface ReleaseFlags extends ValueFlags, WaitFlags {
  readonly dryRun?: boolean;
  readonly prune?: boolean;
  readonly waitTimeout: string;
}

/** Adds `skep stack history` and `skep stack rollback`. */
export function addStackReleases(stack: Command, open: OpenSession): void {
  withValueFlag(withProjectFlags(stack.command("history")))
    .description("List the releases of a stack, or show one with its images and compose file")
    .argument("[stack]", ofProject)
    .argument("[release]")
    .option("--format <format>", formatHelp)
    .option("--wait", "wait for the release, by default the newest, and fail if it has failed")
    .action((name: string | undefined, number: string | undefined, options: { format?: string }) =>
      history(open(), name, number, options),
    );
  addRollback(stack, open);
}

/** Adds `rollback`, which is a command of both `skep` and `skep stack`. */
export function addRollback(parent: Command, open: OpenSession): void {
  withReleaseFlags(
    withProjectFlags(parent.command("rollback"))
      .description(
        "Return a stack to an earlier release, or undo a running deploy; a migration is not undone",
      )
      .argument("[stack]", ofProject)
      .option("--to <release>", "number of the release (default: the good one before the present)"),
  ).action((name: string | undefined, flags: ReleaseFlags & { to?: string }) =>
    rollback(diffSession(open(), flags), name, flags),
  );
}

export function withReleaseFlags(command: Command): Command {
  return withValueFlag(command)
    .option("--dry-run", "only show the changes (exit code 2 if there are any)")
    .addOption(jsonOption())
    .option("--prune", "also remove the stack's services that are not part of the present release")
    .option("-d, --detach", "do not wait for the outcome")
    .option("-q, --quiet", "show only the outcome")
    .option(
      "--wait-timeout <duration>",
      "go back if a service makes no progress for this time",
      defaultTimeout,
    );
}

/** In nanoseconds. Throws INVALID_ARGUMENT. */
export function timeoutOf({ waitTimeout }: ReleaseFlags): number {
  const nanos = parseDuration("--wait-timeout", waitTimeout);
  if (nanos >= 1e9 && nanos <= 7 * 24 * 3600e9) return nanos;
  throw invalid("--wait-timeout", waitTimeout, "between 1s and 168h");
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

/** Prints what differs between two releases. Without `to`, that is the present one. */
export async function diffReleases(
  session: DiffSession,
  stack: string,
  from: string,
  to: string | undefined,
  flags: ValueFlags,
): Promise<void> {
  const numbers = [
    parseNumber("<from>", from),
    ...(to === undefined ? [] : [parseNumber("<to>", to)]),
  ];
  const releases = await listReleases(session, stack);
  const present = releases.find(({ State }) => State === "deployed");
  const [first = 0, second = present?.Number ?? first] = numbers;
  await hideStored(session, stack);
  const before = await getRelease(session, stack, first);
  const after = await getRelease(session, stack, second);
  const end = to === undefined ? Number.POSITIVE_INFINITY : Math.max(first, second);
  const between = releases.filter(
    (one) => one.Number >= Math.min(first, second) && one.Number < end,
  );
  for (const line of between.toReversed().flatMap(byHandLines)) session.print(line);
  session.printJson?.(changesBetween(before, after));
  const text = betweenText(before, after);
  session.print(text === "" ? "no changes" : shownDiff(text, flags));
  if (text !== "") process.exitCode = changesExitCode;
}

async function history(
  session: Session,
  name: string | undefined,
  numberText: string | undefined,
  options: ValueFlags & ProjectFlags & { readonly format?: string; readonly wait?: boolean },
): Promise<void> {
  checkFormat(options.format);
  const { stack, numbers } = await stackAndReleases(session, [name, numberText], options);
  const number = numbers[0] === undefined ? undefined : parseNumber("<release>", numbers[0]);
  let releases = await listReleases(session, stack);
  await hideStored(session, stack);
  const awaited = number ?? releases[0]?.Number;
  if (options.wait && awaited !== undefined) {
    const isQuiet = options.format !== undefined;
    await followRelease(session, await getRelease(session, stack, awaited, true), isQuiet);
    if (!isQuiet) return session.print(`Release ${awaited} of stack ${stack} has succeeded.`);
    releases = await listReleases(session, stack);
  }
  if (number === undefined) {
    if (releases.length === 0)
      throw new Error(`stack ${stack} has no releases; \`skep deploy\` makes them`);
    const present = releases.find(({ State }) => State === "deployed");
    const isServing = present !== undefined && (await readLapses(session, present)).length === 0;
    // Scripts take the first row for the newest release.
    const rows = historyRows(releases, isServing, session.now()).filter(
      ([first]) => first || !options.format,
    );
    printList(session, historyColumns, rows, options);
    return;
  }
  const release = await getRelease(session, stack, number);
  if (options.format === undefined)
    session.print(escapeControlInLines(detailsText(release, options)));
  else if (options.format === "json") session.print(JSON.stringify(release));
  else throw invalid("--format", options.format, "json for one release");
}

async function rollback(
  session: Session,
  name: string | undefined,
  flags: ReleaseFlags & ProjectFlags & { to?: string },
): Promise<void> {
  const request = {
    Timeout: timeoutOf(flags),
    Prune: flags.prune ? ("all" as const) : ("released" as const),
  };
  const to = flags.to === undefined ? 0 : parseNumber("--to", flags.to);
  const stack = await chosenStack(name, flags);
  const [newest] = await listReleases(session, stack);
  await hideStored(session, stack);
  if (session.interrupted.aborted) throw new Interrupted("interrupted: nothing was rolled back");
  if (to === 0 && !flags.dryRun && newest !== undefined && isUnderWay(newest)) {
    await cancelRelease(session, stack);
    session.print(`Undoing release ${newest.Number} of stack ${stack}, which was being deployed`);
    const ended = flags.detach
      ? undefined
      : await awaitRelease(session, newest, flags.quiet ?? false);
    const stuck = ended?.Progress?.find(({ State }) => State === "failed");
    if (hasMigration(newest)) session.print(migrationNote);
    if (stuck !== undefined) throw new Error(`on the way back: ${stuck.Note}`);
    return;
  }
  const created = await createRelease(session, stack, request, {
    isDryRun: flags.dryRun ?? false,
    to,
  });
  await carryOut(session, created, flags);
  if (!created.Unchanged) session.print(migrationNote);
}

function parseNumber(name: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw invalid(name, text, "the number of a release, as `skep stack history` shows it");
}
