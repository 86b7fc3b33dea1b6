import type { Command } from "commander";
import { contextLinesMax, logPattern, patternLengthMax } from "../../api/syntax/log-pattern.ts";
import { invalidArgument } from "../../base/errors.ts";
import { zonedTime } from "../../client/text/local-time.ts";
import { invalid } from "../../project/values/values.ts";
import { type RangeFlags, streamRange, type TimeRange, timeExamples } from "../input/times.ts";
import { collect } from "../session.ts";

/** The flags that filter log lines. */
export interface LogFilterFlags extends RangeFlags {
  readonly follow?: boolean;
  readonly tail: string;
  readonly grep?: readonly string[];
  readonly ignoreCase?: boolean;
  readonly fixedStrings?: boolean;
  readonly afterContext?: string;
  readonly beforeContext?: string;
  readonly contextLines?: string;
}

/** Adds the LogFilterFlags. */
export function withLogFilterFlags(command: Command): Command {
  return command
    .option("-f, --follow", "keep showing new lines")
    .option("--since <time>", `first time to show, such as ${timeExamples}`)
    .option("--until <time>", "last time to show")
    .option("-n, --tail <n>", "number of lines to show from the end of each log", "all")
    .option("--grep <pattern>", "show only the lines that match a regular expression", collect)
    .option("-i, --ignore-case", "let --grep ignore upper and lower case")
    .option("-F, --fixed-strings", "let --grep take plain text")
    .option(
      "-A, --after-context <n>",
      "also show this many lines of the same task after each match",
    )
    .option("-B, --before-context <n>", "the same before each match")
    .option("-C, --context-lines <n>", "the same before and after each match");
}

/** Converts the flags to API query parameters. Throws INVALID_ARGUMENT. */
export function parseLogFilter(
  flags: LogFilterFlags,
  nowMs: number,
): TimeRange & { tail: string; grep: string | undefined; before?: number; after?: number } {
  const { tail } = flags;
  if (tail !== "all" && !/^\d+$/.test(tail))
    throw invalid("--tail", tail, "a number of lines or all");
  return { tail, ...streamRange(flags, nowMs), grep: patternOf(flags), ...contextOf(flags) };
}

/** On a terminal, prints how `--since` and `--until` were interpreted. */
export function showRange({ since, until }: TimeRange): void {
  if (!process.stderr.isTTY || !(since || until)) return;
  const from = since ? ` from ${zonedTime(since * 1000)}` : "";
  const to = until ? ` until ${zonedTime(until * 1000)}` : "";
  const none = since && until && since > until ? ": none, because --until is before --since" : "";
  process.stderr.write(`Lines${from}${to}${none}\n`);
}

function patternOf({ grep = [], ignoreCase = false, fixedStrings = false }: LogFilterFlags) {
  if (grep.length === 0 && (ignoreCase || fixedStrings))
    throw invalidArgument("--ignore-case and --fixed-strings need --grep");
  const options = { isLiteral: fixedStrings, ignoresCase: ignoreCase };
  const pattern = grep.map((text) => logPattern(text, options)).join("|");
  if (pattern.length <= patternLengthMax) return pattern || undefined;
  throw invalid("--grep", grep.join("|"), `at most ${patternLengthMax} characters long`);
}

// As in grep, -A and -B win over -C.
function contextOf({ grep, contextLines, beforeContext, afterContext }: LogFilterFlags) {
  const countOf = (flag: string, text: string | undefined): number | undefined => {
    if (text === undefined) return undefined;
    if (!/^\d+$/.test(text) || Number(text) > contextLinesMax)
      throw invalid(flag, text, `a number of lines from 0 to ${contextLinesMax}`);
    if (!grep?.some(Boolean)) throw invalidArgument(`${flag} needs --grep`);
    return Number(text);
  };
  const both = countOf("--context-lines", contextLines);
  const before = countOf("--before-context", beforeContext) ?? both;
  const after = countOf("--after-context", afterContext) ?? both;
  return { ...(before && { before }), ...(after && { after }) };
}
