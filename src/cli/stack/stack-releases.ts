import type { Command } from "commander";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import {
  compareReleases,
  readHistory,
  readRelease,
  waitForRelease,
} from "../../operations/releases/history.ts";
import { releaseDiffText, uncomparedText } from "../../operations/releases/release-texts.ts";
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
  const { before, after, between } = await compareReleases(session, stack, first, requestedTo);
  for (const line of between.flatMap(manualChangeLines)) session.print(line);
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
  if (options.wait) {
    const isQuiet = options.format !== undefined;
    const awaited = await waitForRelease(releaseSession(session, {}), stack, number, isQuiet);
    const outcome = awaited.caveat ? `is deployed, but ${awaited.caveat}` : "has succeeded";
    if (!isQuiet) return session.print(`Release ${awaited.number} of stack ${stack} ${outcome}.`);
  }
  if (number === undefined) {
    const { releases, isServing } = await readHistory(session, stack);
    // With --format, omit manual changes (rows without a number), because scripts expect the newest release first.
    const rows = historyRows(releases, isServing, session.now()).filter(
      ([numberCell]) => numberCell || !options.format,
    );
    printList(session, historyColumns, rows, options);
    return;
  }
  const release = await readRelease(session, stack, number);
  if (options.format === undefined)
    session.print(escapeControlInLines(releaseDetailsText(release, options)));
  else if (options.format === "json") session.print(JSON.stringify(release));
  else throw invalid("--format", options.format, "json for one release");
}
