import type { Command } from "commander";
import { makeProgram } from "../../../src/cli/program.ts";

/** A command without subcommands, with its full name, such as "service create". */
export interface LeafCommand {
  readonly path: string;
  readonly command: Command;
}

/** All commands of skep without subcommands. */
export async function allCommands(): Promise<LeafCommand[]> {
  const open = (): never => {
    throw new Error("the commands' definitions must not need a daemon");
  };
  const names = (await makeProgram([], open)).commands.map((each) => each.name());
  const found = new Map<string, Command>();
  for (const name of names) {
    const program = await makeProgram([name], open);
    const group = program.commands.find((each) => each.name() === name);
    if (group !== undefined)
      for (const leaf of leavesOf(group, name)) found.set(leaf.path, leaf.command);
  }
  return [...found].map(([path, command]) => ({ path, command }));
}

function leavesOf(command: Command, path: string): LeafCommand[] {
  if (command.commands.length === 0) return [{ path, command }];
  return command.commands.flatMap((inner) => leavesOf(inner, `${path} ${inner.name()}`));
}

/** The long names of a command's flags, or the short name of a flag without a long one. */
export function flagNames(command: Command): string[] {
  return command.options.map(({ long, short }) => long ?? short ?? "");
}
