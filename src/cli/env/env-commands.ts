import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import { parseWaitTimeout } from "../../operations/releases/submit.ts";
import type { ChangeOptions, EnvTarget } from "../../operations/variables/apply-change.ts";
import { changeVariables } from "../../operations/variables/change-variables.ts";
import { type UnsetOptions, unsetCommand } from "../../operations/variables/unset-command.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { type DiffFlags, type DiffSession, diffSession } from "../deploy/diff-json.ts";
import { withReleaseFlags } from "../deploy/release-flags.ts";
import { releaseSession } from "../deploy/show-release.ts";
import { changesExitCode } from "../exit-code.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "../project/open-project.ts";
import { collect, type ListingFlags, type OpenSession } from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { type ImportFlags, readEnvImport } from "./import-file.ts";
import { readVariableArguments } from "./parse-values.ts";
import { printVariables } from "./print-variables.ts";

type Flags = ChangeOptions & DiffFlags & ProjectFlags;

/** Adds `skep env …` */
export function addEnvCommands(program: Command, open: OpenSession): void {
  const env = program
    .command("env")
    .description("Manage the variables that the cluster stores for a stack");
  withChangeFlags(env.command("set"))
    .description("Store variables, and give them to the running services")
    .argument("<variable...>", "KEY=VALUE, or a single KEY whose value comes from standard input")
    .action(async (words: string[], flags: Flags) => {
      const [session, stack] = [diffSession(open(), flags), await requireStackName(flags)];
      const values = await readVariableArguments(words);
      await runEnvChange(session, stack, flags, () => ({ kind: "set", values }));
    });
  withChangeFlags(env.command("import"))
    .description("Store the variables of an env file; other variables are kept")
    .argument("<file>", "such as .env, or - for standard input")
    .option("--as <path>", "the name under which the project reads this file")
    .action(async (file: string, flags: Flags & ImportFlags) => {
      const session = diffSession(open(), flags);
      await projectStack(flags); // Wrong flags are reported before standard input is read.
      const { projectName, commandFor } = await readEnvImport(session, file, flags);
      await runEnvChange(
        session,
        await requireStackName({ ...flags, projectName }),
        flags,
        commandFor,
      );
    });
  withChangeFlags(env.command("unset"))
    .description("Remove variables from the store, and so from the running services")
    .argument("[key...]")
    .option("--all", "remove all stored variables and env files")
    .option("--from-files", "also ignore the variables in the env files that Git tracks")
    .action(async (names: string[], flags: Flags & UnsetOptions) =>
      runEnvChange(diffSession(open(), flags), await requireStackName(flags), flags, (target) =>
        unsetCommand(target, names, flags),
      ),
    );
  withProjectFlags(env.command("ls"))
    .alias("list")
    .description("List the running and the stored variables, with the source of each")
    .option("--filter <filter>", "filter by the start of the name, such as name=DB_", collect)
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only the names of the stored variables")
    .action((flags: ListingFlags & ProjectFlags) =>
      printVariables(open(), () => requireStackName(flags), flags),
    );
}

function withChangeFlags(command: Command): Command {
  return withReleaseFlags(
    withProjectFlags(command).option("--no-deploy", "only store the change, for the next deploy"),
  ).hook("preAction", () => void parseWaitTimeout(command.opts<Flags>()));
}

async function runEnvChange(
  session: DiffSession,
  stack: string,
  flags: Flags,
  commandFor: (target: EnvTarget) => EnvCommand,
): Promise<void> {
  const options = { ...flags, mayBeMistyped: Boolean(flags.projectName) };
  const outcome = await changeVariables(releaseSession(session, flags), stack, commandFor, options);
  if (flags.dryRun && outcome.changesStore) process.exitCode = changesExitCode;
}

async function requireStackName(flags: ProjectFlags): Promise<string> {
  const stack = await projectStack(flags);
  if (stack !== undefined) return stack;
  throw invalidArgument(
    "name a stack with -p, or run the command in the folder of its compose file",
  );
}
