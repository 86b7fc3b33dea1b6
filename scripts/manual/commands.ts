import type { Command } from "commander";
import type { Flag } from "../../src/api/fields/daemon-flags.ts";
import { must } from "../../src/base/assert.ts";
import { examples } from "../../src/cli/help/examples.ts";
import { makeProgram } from "../../src/cli/program.ts";

/** A flag, variable or file, and what it means. */
export interface Entry {
  readonly term: string;
  readonly text: string;
}

/** What the help says about one command. */
export interface CommandHelp {
  /** The words after `skep`; none for the program itself. */
  readonly path: readonly string[];
  readonly usage: string;
  readonly description: string;
  readonly flags: readonly Entry[];
  readonly examples: readonly string[];
  readonly commands: readonly CommandHelp[];
}

export const skepVariables: readonly Entry[] = [
  {
    term: "SKEP_HOST, DOCKER_HOST",
    text: "The daemon to use if --host is not given. SKEP_HOST takes precedence.",
  },
  { term: "SKEP_CONTEXT", text: "The name of the context whose daemon is used." },
];

/** The help of `skep` and of all its commands. */
export async function readCommands(): Promise<CommandHelp> {
  const program = helpOf(await makeProgram([], noDaemon), []);
  const commands: CommandHelp[] = [];
  // The program loads only the command that its arguments name.
  for (const { path } of program.commands) {
    const loaded = visibleCommands(await makeProgram(path, noDaemon));
    const command = loaded.find((each) => each.name() === path[0]);
    commands.push(helpOf(must(command, `the command ${path[0]}`), path));
  }
  return { ...program, commands };
}

/** A command, followed by all commands below it. */
export function withDescendants(command: CommandHelp): CommandHelp[] {
  return [command, ...command.commands.flatMap(withDescendants)];
}

/** A flag of `skepd` as people type it, such as "-p, --pidfile <value>". */
export function daemonTerm({ name, short, kind }: Flag): string {
  return `${short === undefined ? "" : `-${short}, `}--${name}${kind === "bool" ? "" : " <value>"}`;
}

/** The text with a capital letter and a full stop. */
export function sentence(text: string): string {
  const capital = text.charAt(0).toUpperCase() + text.slice(1);
  return /[.:]$/.test(capital) ? capital : `${capital}.`;
}

function helpOf(command: Command, path: readonly string[]): CommandHelp {
  const help = command.createHelp();
  return {
    path,
    usage: help.commandUsage(command),
    description: command.description(),
    flags: help
      .visibleOptions(command)
      .filter(({ long }) => long !== "--help")
      .map((option) => ({ term: help.optionTerm(option), text: help.optionDescription(option) })),
    examples: examples[path.join(" ")] ?? [],
    commands: visibleCommands(command).map((inner) => helpOf(inner, [...path, inner.name()])),
  };
}

function visibleCommands(command: Command): Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((inner) => inner.name() !== "help");
}

function noDaemon(): never {
  throw new Error("the manual must not need a daemon");
}
