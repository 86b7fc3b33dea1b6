import type { Command } from "commander";
import type { Session } from "../../../src/cli/session.ts";
import { printEmitted } from "../../../src/cli/session.ts";

/** A session without a terminal. Unless `parts` say otherwise, it prints nothing and its time stands still. */
export function aSession(parts: Pick<Session, "client"> & Partial<Session>): Session {
  const interrupted = new AbortController().signal;
  return {
    print() {},
    warn() {},
    emit: printEmitted,
    terminal: false,
    columns: 80,
    interrupted,
    now: () => 0,
    ...parts,
  };
}

/** Sends the help and the errors of all commands to `print`. */
export function silence(command: Command, print: (text: string) => void = () => {}): void {
  command.configureOutput({ writeErr: print, writeOut: print });
  for (const inner of command.commands) silence(inner, print);
}
