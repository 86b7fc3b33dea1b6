import type { Command } from "commander";
import { RedactingCommand } from "../base/redacting-command.ts";
import { parseBoolean } from "../project/values/values.ts";

/**
 * A command that accepts `--flag=true` and `--flag=false` like docker. Commander itself accepts no values for boolean
 * flags.
 */
export class CliCommand extends RedactingCommand {
  #passesThrough = false;

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  override passThroughOptions(passesThrough = true): this {
    this.#passesThrough = passesThrough;
    return super.passThroughOptions(passesThrough);
  }

  override parseOptions(argv: string[]): ReturnType<Command["parseOptions"]> {
    const endAtArgument = this.#passesThrough || this.commands.length > 0;
    return super.parseOptions(normalizeBooleanFlags(argv, { ...flagNamesOf(this), endAtArgument }));
  }
}

/** The flags of a command, by whether they take a value. */
export interface FlagNames {
  /** Boolean flags such as "--detach" and "-d", each with its long form. */
  readonly boolean: ReadonlyMap<string, string>;
  /** Flags such as "--publish" and "-p", whose value is the next word. */
  readonly valued: ReadonlySet<string>;
  /** The words from the first positional argument on belong to a container's command, or to a subcommand. */
  readonly endAtArgument: boolean;
}

/**
 * Replaces `--x=true` and `-x=true` with `--x`, and `--x=false` with `--no-x` (or drops it if there is no such flag).
 * Throws INVALID_ARGUMENT for non-boolean values.
 */
export function normalizeBooleanFlags(argv: readonly string[], flagNames: FlagNames): string[] {
  const words: string[] = [];
  for (let index = 0; index < argv.length; index += 1) {
    const word = argv[index] ?? "";
    const isArgument = !word.startsWith("-") || word === "-";
    if (word === "--" || (isArgument && flagNames.endAtArgument)) {
      return [...words, ...argv.slice(index)];
    }
    const [, flag = "", value = ""] = /^(--[a-z0-9-]+|-[a-zA-Z])=(.*)$/s.exec(word) ?? [];
    const long = flagNames.boolean.get(flag);
    if (long !== undefined) {
      const negated = `--no-${long.slice(2)}`;
      if (parseBoolean(long, value)) words.push(long);
      else if (flagNames.boolean.has(negated)) words.push(negated);
      continue;
    }
    words.push(word);
    const next = argv[index + 1];
    if (flagNames.valued.has(word) && next !== undefined) {
      words.push(next);
      index += 1;
    }
  }
  return words;
}

function flagNamesOf(command: Command): Omit<FlagNames, "endAtArgument"> {
  const boolean = new Map<string, string>();
  const valued = new Set<string>();
  // In commander, `required` and `optional` describe the flag's value, not the flag itself.
  for (const { long, short, required, optional } of command.options) {
    for (const flag of [long, short]) {
      if (flag === undefined || flag === null) continue;
      if (required) valued.add(flag);
      else if (!optional) boolean.set(flag, long ?? flag);
    }
  }
  return { boolean, valued };
}
