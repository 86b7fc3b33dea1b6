import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { parseWaitTimeout, retryIfStackChanged } from "../../operations/releases/submit.ts";
import { warnIfUnknown } from "../../operations/stacks/object-names.ts";
import {
  applyChange,
  type ChangeFlags,
  type EnvTarget,
} from "../../operations/variables/apply-change.ts";
import { listVariables } from "../../operations/variables/list-variables.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";
import { noInputs } from "../../project/variables/changed-inputs.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { isEnvFile, placeholdersIn, valuesIn } from "../../project/variables/env-texts.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import { removedNames, storedNames } from "../../project/variables/stored-files.ts";
import { diffSession } from "../deploy/diff-json.ts";
import { withReleaseFlags } from "../deploy/release-flags.ts";
import { confirm } from "../input/confirm.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "../project/open-project.ts";
import { collect, type ListingFlags, type OpenSession, type Session } from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { type ImportFlags, readEnvImport } from "./import-file.ts";
import { readVariableArguments } from "./parse-values.ts";

type Flags = ChangeFlags & ProjectFlags;

interface UnsetFlags {
  readonly all?: boolean;
  readonly fromFiles?: boolean;
}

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
    .action(async (names: string[], flags: Flags & UnsetFlags) =>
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
      listVariables(open(), () => requireStackName(flags), flags),
    );
}

function withChangeFlags(command: Command): Command {
  return withReleaseFlags(
    withProjectFlags(command).option("--no-deploy", "only store the change, for the next deploy"),
  ).hook("preAction", () => void parseWaitTimeout(command.opts<Flags>()));
}

async function runEnvChange(
  session: Session,
  stack: string,
  flags: Flags,
  commandFor: (target: EnvTarget) => EnvCommand,
): Promise<void> {
  await retryIfStackChanged(session, stack, async () => {
    const target = await fetchTarget(session, stack);
    const { values } = target;
    const command = commandFor(target);
    const isEmpty =
      storedNames(values).length + removedNames(values).length + values.Imports.Files.length === 0;
    if (command.kind === "clear" && isEmpty) {
      await warnIfUnknown(session, "stack", stack);
      return session.print(`Stack ${stack} has no stored variables.`);
    }
    const hasNoRelease = values.Release === 0;
    if (flags.projectName && isEmpty && hasNoRelease) await confirmNewStack(session, stack, flags);
    await applyChange(session, target, command, flags);
  });
}

// Variables may be stored before the stack exists, so an unknown name cannot be rejected. Ask in case it is a typo.
async function confirmNewStack(session: Session, stack: string, flags: Flags): Promise<void> {
  const stacks = new Set(
    (await session.client.services.list()).flatMap(({ Spec }) => Spec.Labels[stackLabel] ?? []),
  );
  if (stacks.has(stack) || stacks.size === 0) return;
  const hint = await suggestNames(session, [{ name: stack, kinds: ["stack"] }]);
  session.warn(
    `there is no stack ${stack}, so only its first deploy and --env-from get these variables; the stacks are ${abbreviateNames([...stacks].sort(byText))}. If the name is mistyped, \`skep env unset --all -p ${stack}\` takes them back${hint}`,
  );
  if (!flags.dryRun) await confirm(`Store them under the name ${stack}?`, flags);
}

function unsetCommand(
  { stack, values }: EnvTarget,
  names: readonly string[],
  { all = false, fromFiles = false }: UnsetFlags,
): EnvCommand {
  const hasValidSelection = all ? names.length === 0 : names.length > 0;
  if (!hasValidSelection || names.some((name) => name.includes("=")))
    throw invalidArgument("give either the names of variables, without values, or --all");
  if (all)
    return fromFiles ? { kind: "unset", names: storedNames(values), fromFiles } : { kind: "clear" };
  const { Inputs = noInputs, Imports } = values;
  const stored = [
    // Services may still run with a variable that is no longer stored.
    ...[values, Inputs, ...(Inputs.Earlier ?? [])].flatMap(storedNames),
    ...removedNames(values),
    ...Imports.Files.flatMap(({ Text }) => placeholdersIn(Text)),
  ];
  const inGit = Inputs.Files.filter(isEnvFile).flatMap(({ Text }) => [...valuesIn(Text).keys()]);
  const unknown = names.filter(
    (name) => !stored.includes(name) && !(fromFiles && inGit.includes(name)),
  );
  const hint = unknown.some((name) => inGit.includes(name))
    ? "; to remove a variable of an env file in Git, edit that file or add --from-files"
    : "";
  if (unknown.length > 0)
    throw new ClusterError(
      "NOT_FOUND",
      `stack ${stack} has no ${hint && "stored "}variable ${unknown.join(", ")}, so nothing was changed${hint}`,
    );
  return { kind: "unset", names: [...new Set(names)], fromFiles };
}

async function fetchTarget(session: Session, stack: string): Promise<EnvTarget> {
  // Await the releases first: reading values needs a lesser right, so only the releases' 403 names the right that a
  // change needs.
  const [releases, values] = [
    session.client.releases.list(stack),
    session.client.variables.values(stack),
  ];
  await Promise.allSettled([releases, values]);
  return { stack, releases: await releases, values: withCopiesInStore(await values) };
}

async function requireStackName(flags: ProjectFlags): Promise<string> {
  const stack = await projectStack(flags);
  if (stack !== undefined) return stack;
  throw invalidArgument(
    "name a stack with -p, or run the command in the folder of its compose file",
  );
}
