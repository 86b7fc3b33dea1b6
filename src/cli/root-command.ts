import { type Command, CommanderError, type ParseOptions } from "commander";
import { chooseEndpoint, contextsPath, readContexts } from "../client/connection/contexts.ts";
import type { Endpoint } from "../client/connection/endpoint.ts";
import { CliCommand } from "./command.ts";
import { flagAdvice, projectEquivalent, shortForms } from "./help/compose-commands.ts";
import { hintForDockerCommand } from "./help/docker-commands.ts";

const flagsWithValue = ["-H", "--host", "-c", "--context", "--tlscacert", "--tlscert", "--tlskey"];
const projectFlag = /^(-p|-f|--(file|env-file|profile|project-name|project-directory))(=|$)/;

/** `skep` itself. It takes the short forms of commands, and answers the habits of Docker and Compose. */
export class RootCommand extends CliCommand {
  override async parseAsync(argv: readonly string[], options?: ParseOptions): Promise<this> {
    const full = spelledOut(argv);
    const [flags, words] = splitAtCommand(full);
    const early = flags.find((flag) => projectFlag.test(flag));
    // After some commands, -f means --follow or --format.
    const late = early?.replace(/^-f/, "--file");
    if (early) this.error(`error: ${early} follows the command, as in \`skep deploy ${late} …\``);
    if (!this.commands.some((command) => command.name() === words[0])) {
      const hint = hintForDockerCommand(words, () => {
        this.parseOptions(flags);
        return endpointOf(this).host;
      });
      if (hint) throw new Error(hint);
    }
    try {
      return await super.parseAsync(full, options);
    } catch (error) {
      if (error instanceof CommanderError && error.code === "commander.unknownOption")
        for (const advice of flagAdvice(words)) this.configureOutput().writeErr?.(`${advice}\n`);
      throw error;
    } finally {
      const equivalent = projectEquivalent(words);
      if (equivalent && (await meansProject(words)))
        this.configureOutput().writeErr?.(`Note: this is not Compose's command; ${equivalent}.\n`);
    }
  }
}

/** Pure: turns "scale web=3" into "service scale web=3". */
export function spelledOut(argv: readonly string[]): readonly string[] {
  const [flags, words] = splitAtCommand(argv);
  const group = shortForms.get(words[0] ?? "");
  return group === undefined ? argv : [...flags, group, ...words];
}

/** Pure: splits before the first word that is neither a flag, nor its value, nor "help". */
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

async function meansProject(words: readonly string[]): Promise<boolean> {
  if (words.includes("-p")) return true;
  const { projectStack } = await import("./project/open-project.ts");
  return await projectStack().then(Boolean, () => false);
}
