import { type Command, CommanderError, type ParseOptions } from "commander";
import { chooseEndpoint, contextsPath, readContexts } from "../client/connection/contexts.ts";
import type { Endpoint } from "../client/connection/endpoint.ts";
import { CliCommand } from "./command.ts";
import {
  fillPlaceholders,
  flagAdvice,
  projectEquivalent,
  shortForms,
} from "./help/compose-commands.ts";
import { hintForDockerCommand } from "./help/docker-commands.ts";
import { guessCommands } from "./help/guessed-commands.ts";
import type { OpenSession } from "./session.ts";

const flagsWithValue = ["-H", "--host", "-c", "--context", "--tlscacert", "--tlscert", "--tlskey"];
/** Flags that Compose takes before the command, but skep takes after it. */
const projectFlag = /^(-p|-f|--(file|env-file|profile|project-name|project-directory))(=|$)/;

/**
 * The top-level `skep` command. Expands short forms, and prints hints when given Docker or Compose commands and flags.
 */
export class RootCommand extends CliCommand {
  readonly #open: OpenSession;
  readonly #loadAll: () => Promise<Command>;
  #running: Command | undefined;

  /** `loadAll` builds the program with all its groups, in which an unknown word is looked up. */
  constructor(open: OpenSession, loadAll: () => Promise<Command>) {
    super("skep");
    this.#open = open;
    this.#loadAll = loadAll;
    this.hook("preAction", (_, command) => {
      this.#running = command;
    });
  }

  override async parseAsync(argv: readonly string[], options?: ParseOptions): Promise<this> {
    const expanded = expandShortForm(argv);
    const [flags, words] = splitAtCommand(expanded);
    const misplacedFlag = flags.find((flag) => projectFlag.test(flag));
    // After some commands, -f means --follow or --format.
    const suggestedFlag = misplacedFlag?.replace(/^-f/, "--file");
    if (misplacedFlag)
      this.error(
        `error: ${misplacedFlag} follows the command, as in \`skep deploy ${suggestedFlag} …\``,
      );
    if (words[0] && !this.commands.some((command) => command.name() === words[0])) {
      const hint = hintForDockerCommand(words, () => {
        this.parseOptions(flags);
        return endpointOf(this).host;
      });
      if (hint) throw new Error(await withProjectNames(hint, words));
      const guess = guessCommands(words[0], await this.#loadAll());
      if (guess) throw new Error(`skep has no command "${words[0]}"\n${guess}`);
    }
    try {
      return await super.parseAsync(expanded, options);
    } catch (error) {
      if (error instanceof CommanderError) {
        for (const advice of await this.#usageAdvice(error, words))
          await this.#advise(advice, words);
      } else if (this.#running) {
        const { addSuggestions } = await import("./project/name-suggestions.ts");
        await addSuggestions(error, this.#running, this.#open);
      }
      throw error;
    } finally {
      // Some commands share a name with a Compose command but mean something else. Point to the real equivalent.
      const equivalent = projectEquivalent(words);
      if (equivalent && (await targetsProject(words)))
        await this.#advise(`Note: this is not Compose's command; ${equivalent}.`, words);
    }
  }

  async #usageAdvice({ code }: CommanderError, words: readonly string[]): Promise<string[]> {
    if (code === "commander.unknownOption") return flagAdvice(words);
    const [groupName, subcommand = ""] = words;
    const group = this.commands.find((command) => command.name() === groupName);
    const isInGroup = group?.commands.some((command) => command.name() === subcommand);
    if (code !== "commander.unknownCommand" || !group || isInGroup) return [];
    // The word may belong to another group, as in `skep swarm upgrade`.
    const guess = guessCommands(subcommand, await this.#loadAll());
    return guess ? [guess] : [];
  }

  async #advise(advice: string, words: readonly string[]): Promise<void> {
    this.configureOutput().writeErr?.(`${await withProjectNames(advice, words)}\n`);
  }
}

/** Turns "scale web=3" into "service scale web=3". */
export function expandShortForm(argv: readonly string[]): readonly string[] {
  const [flags, words] = splitAtCommand(argv);
  const group = shortForms.get(words[0] ?? "");
  return group === undefined ? argv : [...flags, group, ...words];
}

/** Splits before the first word that is neither a flag, nor its value, nor "help". */
export function splitAtCommand(argv: readonly string[]): [string[], string[]] {
  let at = 0;
  while (/^-|^help$/.test(argv[at] ?? "")) at += flagsWithValue.includes(argv[at] ?? "") ? 2 : 1;
  return [argv.slice(0, at), argv.slice(at)];
}

/**
 * The daemon that the parsed options select. Throws INVALID_ARGUMENT when both --host and --context are
 * given, and NOT_FOUND for an unknown context.
 */
export function endpointOf(program: Command): Endpoint {
  const { env } = process;
  return chooseEndpoint(program.opts(), env, () => readContexts(contextsPath(env)));
}

async function targetsProject(words: readonly string[]): Promise<boolean> {
  return words.includes("-p") || Boolean(await stackOfFolder());
}

async function withProjectNames(advice: string, words: readonly string[]): Promise<string> {
  const stack = await stackOfFolder();
  return stack ? fillPlaceholders(advice, words, stack) : advice;
}

async function stackOfFolder(): Promise<string | undefined> {
  const { projectStack } = await import("./project/open-project.ts");
  return await projectStack().catch(() => undefined);
}
