import { isatty } from "node:tty";
import { CommanderError } from "commander";
import { ApiClient } from "../client/connection/client.ts";
import type { Endpoint } from "../client/connection/endpoint.ts";
import { escapeControl, escapeOutput } from "../client/text/escape-control.ts";
import { closedPipeExitCode, exitCodeOf, interruptedExitCode } from "./exit-code.ts";
import { HiddenValues } from "./hidden-values.ts";
import { makeProgram, withHelpLast } from "./program.ts";
import { endpointOf, expandShortForm } from "./root-command.ts";
import { formatUserError, printEmitted, type Session } from "./session.ts";
import { printMessage } from "./text/print-message.ts";

const completionTimeoutMs = 2_000;
const hidden = new HiddenValues();
/** Set while exiting would leave the command's work unfinished. Printed if stdout is closed during that time. */
let unfinishedNote: string | undefined;
/** Shared by all sessions of a command, so that it logs in only once. */
let client: ApiClient | undefined;

// The bundle is a script, which cannot have a top-level await (docs/decisions/0019).
void main(process.argv.slice(2));

/** Runs one command line. exit-code.ts lists the exit codes. */
async function main(argv: readonly string[]): Promise<void> {
  const interrupted = new AbortController();
  process.once("SIGINT", () => {
    interrupted.abort();
    process.once("SIGINT", () => process.exit(interruptedExitCode));
    // Many commands merely stop waiting, and a script must not take that for success.
    process.once("exit", (code) => {
      process.exitCode = code || interruptedExitCode;
    });
  });
  // The reader of a pipe may close it early (`skep events | head -1`).
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (unfinishedNote === undefined) process.exit(error.code === "EPIPE" ? 0 : 1);
    printMessage(`the output was closed: ${unfinishedNote}`);
    process.exit(closedPipeExitCode);
  });
  try {
    if (argv[0] === "__complete") return await printCandidates(argv.slice(1), interrupted.signal);
    const words = withHelpLast(argv);
    const program = await makeProgram(words, (endpoint) =>
      hidden.wrapSession(openSession(endpoint, interrupted.signal)),
    );
    await program.parseAsync(words as string[], { from: "user" });
  } catch (error) {
    process.exitCode = reportError(error);
  }
}

// Called by the `skep completion` shell scripts. Prints one candidate and its help text per line.
async function printCandidates(words: readonly string[], interrupted: AbortSignal): Promise<void> {
  setTimeout(() => process.exit(0), completionTimeoutMs).unref(); // The shell must not wait for a daemon that hangs.
  const { complete } = await import("./completion/complete.ts");
  const open = (endpoint: Endpoint): Session => openSession(endpoint, interrupted);
  const program = await makeProgram(words, open);
  // The last word is the one being completed.
  program.parseOptions(words.slice(0, -1));
  const candidates = await complete(program, expandShortForm(words), () =>
    open(endpointOf(program)),
  );
  process.stdout.write(
    candidates.map(({ word, help }) => `${escapeControl(word)}\t${escapeControl(help)}\n`).join(""),
  );
}

function reportError(error: unknown): number {
  // Commander has already printed its own errors.
  if (!(error instanceof CommanderError)) printMessage(hidden.redact(formatUserError(error)));
  return exitCodeOf(error);
}

function openSession(endpoint: Endpoint, interrupted: AbortSignal): Session {
  const printerWithPrefix = (title: string) => (text: string) => printMessage(`${title}: ${text}`);
  const warn = printerWithPrefix("WARNING");
  client ??= ApiClient.of(endpoint, { warn, note: printerWithPrefix("Note"), interrupted });
  return {
    client,
    print: (text, isRaw) => void process.stdout.write(`${isRaw ? text : escapeOutput(text)}\n`),
    warn,
    emit: printEmitted,
    note: (text) => void process.stderr.write(`${escapeOutput(text)}\n`),
    terminal: process.stdout.isTTY === true,
    columns: process.stdout.columns || 80, // It is 0 on terminals without a size.
    interrupted,
    setUnfinished(note) {
      unfinishedNote = note;
    },
    now: () => Date.now(),
    ...(isatty(0) &&
      isatty(2) && {
        confirm: async (question) => (await import("./input/confirm.ts")).confirm(question, {}),
        choose: async (question, words) =>
          (await import("./input/confirm.ts")).choose(question, words),
      }),
  };
}
