import type { Argument, Command, Option } from "commander";
import { contextsPath, defaultContext, readContexts } from "../../client/connection/contexts.ts";
import { type NameSource, objectNames } from "../../operations/stacks/object-names.ts";
import type { Session } from "../session.ts";
import { sortKeys } from "../top/selection.ts";

/** A possible completion of the word at the cursor. */
export interface Candidate {
  readonly word: string;
  readonly help: string;
}

const sources: Readonly<Record<string, NameSource>> = {
  ...objectNames,
  context: async () => {
    return [defaultContext, ...Object.keys(readContexts(contextsPath(process.env)).known)];
  },
  image: async (session) => {
    const images = await session.client.images.list();
    return images.flatMap(({ RepoTags }) => RepoTags);
  },
  container: async (session) => {
    const found = await session.client.containers.list({ all: 1 });
    return found.flatMap(({ Names }) => Names.map((name) => name.replace(/^\//, "")));
  },
};

/**
 * Completions for flag values: an object kind from `sources`, or a fixed list. Each entry also covers the flag's `-add`
 * and `-rm` variants.
 */
const flagValues: Readonly<Record<string, string | readonly string[]>> = {
  "--context": "context",
  "--network": "network",
  "--secret": "secret",
  "--config": "config",
  "--availability": ["active", "pause", "drain"],
  "--role": ["worker", "manager"],
  "--mode": ["replicated", "global", "replicated-job", "global-job"],
  "--endpoint-mode": ["vip", "dnsrr"],
  "--update-order": ["stop-first", "start-first"],
  "--rollback-order": ["stop-first", "start-first"],
  "--update-failure-action": ["pause", "continue", "rollback"],
  "--rollback-failure-action": ["pause", "continue"],
  "--restart-condition": ["none", "on-failure", "any"],
  "--resolve-image": ["always", "changed", "never"],
  "--rebalance": ["auto", "manual"],
  "--schedule-overlap": ["skip", "queue", "replace"],
  "--log-driver": ["json-file", "local", "journald", "syslog", "none"],
  "--template-driver": ["golang"],
  "--sort": sortKeys,
  "--format": ["table", "json"],
};

/**
 * The completions of the last word, given the words before it. Names of objects come from the daemon, when it can be
 * reached.
 */
export async function complete(
  program: Command,
  words: readonly string[],
  open: () => Session,
): Promise<readonly Candidate[]> {
  const before = words.slice(0, -1);
  const last = words.at(-1) ?? "";
  const flagWithValue = /^(--[^=]+)=(.*)$/.exec(last);
  if (flagWithValue !== null) {
    const [, name = "", value = ""] = flagWithValue;
    const found = await complete(program, [...before, name, value], open);
    return found.map(({ word, help }) => ({ word: `${name}=${word}`, help }));
  }
  const { command, args, flag } = walk(program, before);
  const matchingPrefix = (found: readonly Candidate[]): Candidate[] =>
    found.filter(({ word }) => word.startsWith(last));
  if (flag !== undefined) return matchingPrefix(await valuesOf(flag.long ?? "", open));
  if (last.startsWith("-")) return matchingPrefix(flagsOf(command));
  const subcommands = command.commands.map((subcommand) => ({
    word: subcommand.name(),
    help: subcommand.description(),
  }));
  if (subcommands.length > 0 && args.length === 0) return matchingPrefix(subcommands);
  const argument = argumentAt(command, args.length);
  if (argument === undefined) return [];
  // An argument's name says what it accepts: object kinds ("service", "service=replicas") or literal words
  // ("worker|manager").
  const choices = argument.name().split("|");
  const found: Candidate[] = [];
  for (const kind of choices) {
    const source = sources[kind.replace(/=.*$/, "")];
    if (source !== undefined) found.push(...(await namesFrom(source, open)));
    else if (choices.length > 1) found.push({ word: kind, help: "" });
  }
  return matchingPrefix(found).filter(({ word }) => !args.includes(word));
}

interface CursorPosition {
  readonly command: Command;
  /** The arguments before the cursor. */
  readonly args: readonly string[];
  /** The flag whose value is at the cursor. */
  readonly flag: Option | undefined;
}

// Finds the command, arguments and flag that the words before the cursor select.
function walk(program: Command, words: readonly string[]): CursorPosition {
  let command = program;
  let args: string[] = [];
  let flag: Option | undefined;
  for (const word of words) {
    if (flag !== undefined) {
      flag = undefined;
    } else if (word.startsWith("-") && word !== "-") {
      const option = command.options.find(({ short, long }) => short === word || long === word);
      if (option?.required === true) flag = option;
    } else {
      const next = command.commands.find(
        (subcommand) => subcommand.name() === word || subcommand.aliases().includes(word),
      );
      if (next !== undefined && args.length === 0) command = next;
      else args = [...args, word];
    }
  }
  return { command, args, flag };
}

function argumentAt(command: Command, index: number): Argument | undefined {
  const all = command.registeredArguments;
  const last = all.at(-1);
  return all[index] ?? (last?.variadic === true ? last : undefined);
}

function flagsOf(command: Command): Candidate[] {
  return [
    ...command.options.flatMap(({ long, description: help }) => (long ? { word: long, help } : [])),
    { word: "--help", help: "display help for command" },
  ];
}

async function valuesOf(flag: string, open: () => Session): Promise<readonly Candidate[]> {
  const values = flagValues[flag.replace(/-(add|rm)$/, "")];
  if (values === undefined) return [];
  if (typeof values !== "string") return values.map((word) => ({ word, help: "" }));
  const source = sources[values];
  return source === undefined ? [] : await namesFrom(source, open);
}

// Errors are ignored, because a completion must not print anything else.
async function namesFrom(source: NameSource, open: () => Session): Promise<Candidate[]> {
  try {
    return (await source(open(), AbortSignal.timeout(1_000))).map((word) => ({ word, help: "" }));
  } catch {
    return [];
  }
}
