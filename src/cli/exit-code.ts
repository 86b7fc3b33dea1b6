import { CommanderError } from "commander";
import { isClusterError } from "../base/errors.ts";
import { Interrupted } from "../operations/session.ts";

/** Errors of commander that concern commands and arguments, not flags. docker exits with 1 for them. */
const argumentErrors = new Set([
  "commander.unknownCommand",
  "commander.missingArgument",
  "commander.excessArguments",
  "commander.missingMandatoryOptionValue",
]);

/** The exit code that shells report for a process killed by SIGPIPE. */
export const closedPipeExitCode = 141;

export const interruptedExitCode = 130;

/** The exit code of diffs and dry runs when something differs. */
export const changesExitCode = 2;

/**
 * A one-off container command could not be started. Exits with 125, so that scripts can distinguish this from the
 * command itself failing.
 */
export class NotStarted extends AggregateError {}

/** Docker's exit codes: 125 for an unknown flag or an invalid value, 1 for all other errors, 0 after help. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof Interrupted) return interruptedExitCode;
  if (error instanceof NotStarted) return 125;
  if (!(error instanceof CommanderError))
    return isClusterError(error, "INVALID_ARGUMENT") ? 125 : 1;
  // A group without a subcommand, such as `skep service`, prints its help like docker.
  if (error.exitCode === 0 || error.code === "commander.help") return 0;
  return argumentErrors.has(error.code) ? 1 : 125;
}
