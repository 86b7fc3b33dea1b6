import type { Command } from "commander";
import { isReleaseInProgress } from "../../api/wire/release.ts";
import { ClusterError } from "../../base/errors.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import { followRelease } from "../../operations/releases/follow-release.ts";
import { releaseDiffText, uncomparedText } from "../../operations/releases/release-texts.ts";
import { readOutageMessages } from "../../operations/releases/serving.ts";
import { getRelease, listReleases } from "../../operations/stacks/release-calls.ts";
import { redactStoredValues } from "../../operations/stacks/stored-values.ts";
import { awaitRoutes } from "../../operations/wait/await-outcome.ts";
import { warnOfObsoleteTasks } from "../../operations/wait/unconfirmed-stops.ts";
import { changesBetween } from "../../project/plan/object-changes.ts";
import { invalid } from "../../project/values/values.ts";
import type { DiffSession } from "../deploy/diff-json.ts";
import { addRollback, parseReleaseNumber } from "../deploy/rollback.ts";
import { releaseSession } from "../deploy/show-release.ts";
import { changesExitCode } from "../exit-code.ts";
import { redactDiff, type ValueFlags, withValueFlag } from "../output/redact-values.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { defaultStackHelp, stackAndReleases } from "../project/stack-and-services.ts";
import { type OpenSession, printList, type Session } from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";
import {
  historyColumns,
  historyRows,
  manualChangeLines,
  releaseDetailsText,
} from "./history-texts.ts";

/** Adds `skep stack history` and `skep stack rollback`. */
export function addStackReleases(stack: Command, open: OpenSession): void {
  withValueFlag(withProjectFlags(stack.command("history")))
    .description("List the releases of a stack, or show one with its images and compose file")
    .argument("[stack]", defaultStackHelp)
    .argument("[release]")
    .option("--format <format>", formatHelp)
    .option("--wait", "wait for the release, by default the newest, and fail if it has failed")
    .action((name: string | undefined, number: string | undefined, options: { format?: string }) =>
      history(open(), name, number, options),
    );
  addRollback(stack, open);
}

/** Prints the diff between two releases. `to` defaults to the current release. */
export async function diffReleases(
  session: DiffSession,
  stack: string,
  from: string,
  to: string | undefined,
  flags: ValueFlags,
): Promise<void> {
  const first = parseReleaseNumber("<from>", from);
  const requestedTo = to === undefined ? undefined : parseReleaseNumber("<to>", to);
  const releases = await listReleases(session, stack);
  const currentRelease = releases.find(({ State }) => State === "deployed");
  const second = requestedTo ?? currentRelease?.Number ?? first;
  await redactStoredValues(session, stack);
  const before = await getRelease(session, stack, first);
  const after = await getRelease(session, stack, second);
  // List the manual changes made between the two releases or, without `to`, up to now.
  const end = to === undefined ? Number.POSITIVE_INFINITY : Math.max(first, second);
  const between = releases.filter(
    (release) => release.Number >= Math.min(first, second) && release.Number < end,
  );
  for (const line of between.toReversed().flatMap(manualChangeLines)) session.print(line);
  session.printJson?.(changesBetween(before, after));
  const text = releaseDiffText(before, after);
  const uncompared = uncomparedText(before, after);
  if (text !== "") session.print(redactDiff(text, flags));
  else if (uncompared === "") session.print("no changes");
  if (uncompared !== "") session.warn(uncompared);
  if (text !== "" || uncompared !== "") process.exitCode = changesExitCode;
}

async function history(
  session: Session,
  name: string | undefined,
  numberText: string | undefined,
  options: ValueFlags & ProjectFlags & { readonly format?: string; readonly wait?: boolean },
): Promise<void> {
  checkFormat(options.format);
  const { stack, numbers } = await stackAndReleases(session, [name, numberText], options);
  const number = numbers[0] === undefined ? undefined : parseReleaseNumber("<release>", numbers[0]);
  let releases = await listReleases(session, stack);
  await redactStoredValues(session, stack);
  const awaited = number ?? releases[0]?.Number;
  if (options.wait && awaited !== undefined) {
    const isQuiet = options.format !== undefined;
    const release = await getRelease(session, stack, awaited, { isBrief: true });
    if (!isQuiet && isReleaseInProgress(release))
      session.print(`Waiting for release ${awaited} of stack ${stack}`);
    await followRelease(releaseSession(session, {}), release, isQuiet);
    await awaitRoutes(session, ({ Stack }) => Stack === stack);
    const caveat = await warnOfObsoleteTasks(session, "stack", stack);
    const outcome = caveat ? `is deployed, but ${caveat}` : "has succeeded";
    if (!isQuiet) return session.print(`Release ${awaited} of stack ${stack} ${outcome}.`);
    releases = await listReleases(session, stack);
  }
  if (number === undefined) {
    if (releases.length === 0)
      throw new ClusterError(
        "NOT_FOUND",
        `stack ${stack} has no releases; \`skep deploy\` makes them`,
      );
    const currentRelease = releases.find(({ State }) => State === "deployed");
    const isServing =
      currentRelease !== undefined &&
      (await readOutageMessages(session, currentRelease)).length === 0;
    // With --format, omit manual changes (rows without a number), because scripts expect the newest release first.
    const rows = historyRows(releases, isServing, session.now()).filter(
      ([numberCell]) => numberCell || !options.format,
    );
    printList(session, historyColumns, rows, options);
    return;
  }
  const release = await getRelease(session, stack, number);
  if (options.format === undefined)
    session.print(escapeControlInLines(releaseDetailsText(release, options)));
  else if (options.format === "json") session.print(JSON.stringify(release));
  else throw invalid("--format", options.format, "json for one release");
}
