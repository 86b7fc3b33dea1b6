import type { Command } from "commander";
import { ClusterError } from "../../base/errors.ts";
import { invalid } from "../../project/values/values.ts";
import { defaultTimeout, timeoutOf } from "../deploy/stack-releases.ts";
import { readBounded, readFlagBytes } from "../input/flag-file.ts";
import { formatAge, parseTime } from "../output/units.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "../project/open-project.ts";
import {
  collect,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { lacksReleases } from "../stacks/release-calls.ts";
import { type Column, checkFormat, formatHelp } from "../text/list.ts";
import { applyChange, type ChangeFlags, keptNames, type Target } from "./apply-change.ts";
import { valuesOfFile, valuesOfWords } from "./given-values.ts";

type Flags = ChangeFlags & ProjectFlags;

const columns: readonly Column[] = [
  ["NAME", "Name"],
  ["UPDATED", "Updated"],
  ["BY", "User"],
  ["UPDATED AT", "UpdatedAt", "hidden"],
];

/** Adds `skep env …` */
export function addEnvCommands(program: Command, open: OpenSession): void {
  const env = program
    .command("env")
    .description("Manage the variables that the cluster keeps for a stack");
  withChangeFlags(env.command("set"))
    .description("Store variables, and give them to the running services")
    .argument("<variable...>", "KEY=VALUE, or a single KEY whose value comes from standard input")
    .action(async (words: string[], flags: Flags) => {
      const session = open();
      const [target, values] = [await targetOf(session, flags), await valuesOfWords(words)];
      await applyChange(session, target, { Set: values, Unset: [] }, flags);
    });
  withChangeFlags(env.command("import"))
    .description("Store the variables of an env file; other variables stay")
    .argument("<file>", "such as .env, or - for standard input")
    .action((file: string, flags: Flags) => importFile(open(), file, flags));
  withChangeFlags(env.command("unset"))
    .description("Remove variables, also from the running services")
    .argument("[key...]")
    .option("--all", "remove all stored variables of the stack")
    .action((names: string[], flags: Flags) => unset(open(), names, flags));
  withProjectFlags(env.command("ls"))
    .alias("list")
    .description("List the names of the stored variables")
    .option("--filter <filter>", "filter by the start of the name, such as name=DB_", collect)
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only names")
    .action((flags: ListingFlags & ProjectFlags) => list(open(), flags));
}

function withChangeFlags(command: Command): Command {
  return withProjectFlags(command)
    .option("--no-deploy", "only store the change, for the next deploy")
    .option("-d, --detach", "do not wait for the outcome")
    .option("-q, --quiet", "show only the outcome")
    .option(
      "--wait-timeout <duration>",
      "go back if a service makes no progress for this time",
      defaultTimeout,
    );
}

async function importFile(session: Session, file: string, flags: Flags): Promise<void> {
  const target = await targetOf(session, flags);
  const name = file === "-" ? "standard input" : file;
  const bytes = await (file === "-"
    ? readBounded(process.stdin, name)
    : readFlagBytes("<file>", file));
  const { values, warnings } = valuesOfFile(bytes, name);
  for (const warning of warnings) session.warn(warning);
  await applyChange(session, target, { Set: values, Unset: [] }, flags);
}

async function unset(
  session: Session,
  names: readonly string[],
  flags: Flags & { readonly all?: boolean },
): Promise<void> {
  const target = await targetOf(session, flags);
  if (names.length > 0 === Boolean(flags.all) || names.some((name) => name.includes("=")))
    throw new ClusterError(
      "INVALID_ARGUMENT",
      "give either the names of variables, without values, or --all",
    );
  const [stored, kept] = [Object.keys(target.values.Stored), keptNames(target.values.Inputs)];
  // After a rollback, the services may have a variable that is no longer stored.
  const known = [...stored, ...kept.keys(), ...Object.keys(target.values.Inputs?.Stored ?? {})];
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0)
    throw new Error(
      `stack ${target.stack} has no variable ${unknown.join(", ")}, so nothing was changed`,
    );
  const Unset = flags.all ? stored : [...new Set(names)];
  if (Unset.length === 0) session.print(`Stack ${target.stack} has no stored variables.`);
  else await applyChange(session, target, { Set: {}, Unset }, flags);
}

async function list(session: Session, flags: ListingFlags & ProjectFlags): Promise<void> {
  checkFormat(flags.format);
  const starts = (flags.filter ?? ["name="]).map((text) => {
    if (!text.startsWith("name=")) throw invalid("--filter", text, "key=value with the key name");
    return text.slice("name=".length);
  });
  const variables = await session.client.variables
    .list(await stackOf(flags))
    .catch(explainOldSwarm);
  const rows = variables
    .filter(({ Name }) => starts.some((start) => Name.startsWith(start)))
    .map(({ Name, UpdatedAt, User }) => [
      Name,
      formatAge(session.now() - parseTime(UpdatedAt)),
      User,
      UpdatedAt,
    ]);
  printList(session, columns, rows, flags);
}

async function targetOf(session: Session, flags: Flags): Promise<Target> {
  timeoutOf(flags);
  const stack = await stackOf(flags);
  // The right to read the values is not enough, and this request names the one that is.
  const [rights, values] = [
    session.client.releases.list(stack),
    session.client.variables.values(stack),
  ];
  await Promise.allSettled([rights, values]);
  await rights.catch(explainOldSwarm);
  return { stack, values: await values.catch(explainOldSwarm) };
}

async function stackOf(flags: ProjectFlags): Promise<string> {
  const stack = await projectStack(flags);
  if (stack !== undefined) return stack;
  throw new ClusterError(
    "INVALID_ARGUMENT",
    "name a stack with -p, or run the command in the folder of its compose file",
  );
}

function explainOldSwarm(cause: unknown): never {
  if (!lacksReleases(cause)) throw cause;
  throw new Error("this swarm keeps no variables; upgrade its managers to Skep 0.5.0 first", {
    cause,
  });
}
