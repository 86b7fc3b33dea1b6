import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import {
  describeResources,
  type RemovalOptions,
  removeStack,
} from "../../operations/stack-removal/remove-stack.ts";
import { checkAllExist } from "../input/check-all-exist.ts";
import { confirm } from "../input/confirm.ts";
import { withAcceptFlag } from "../input/guard-flags.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { type ProjectFlags, resolveStackName, withProjectFlags } from "../project/open-project.ts";
import type { OpenSession, Session } from "../session.ts";

interface RemovalFlags extends ProjectFlags, RemovalOptions {
  readonly force?: boolean;
  readonly yes?: boolean;
}

/** Adds `skep stack rm` */
export function addStackRemoval(stack: Command, open: OpenSession): void {
  withProjectFlags(withAcceptFlag(stack.command("rm")), { hasFileLetter: false })
    .alias("remove")
    .alias("down")
    .description(
      "Remove stacks with their services, secrets, configs, networks and releases; volumes are deleted only with --volumes",
    )
    .argument("[stack...]")
    .option("--force", "without a name, remove the stack of the compose file in this folder")
    .option("--volumes", "also delete the stack's own volumes and its variables, and wait for that")
    .option("-y, --yes", "with --volumes: do not ask in a terminal")
    .option("-d, --detach", "do not wait until the tasks have ended", true)
    .option("--no-detach", "wait for the result; the same as --detach=false")
    .action(async (stackArgs: string[], flags: RemovalFlags) => {
      const session = open();
      const names = await chosenStacks(stackArgs, flags);
      if (flags.volumes) await confirmDeletion(session, names, flags);
      session.setUnfinished?.("run the command again to remove the rest");
      const problems: string[] = [];
      for (const name of names) {
        const { wasFound, failures } = await removeStack(session, name, flags);
        problems.push(...failures);
        const hint = wasFound ? "" : await suggestNames(session, [{ name, kinds: ["stack"] }]);
        if (hint !== "") session.warn(`there is no stack ${name}${hint}`);
      }
      if (problems.length > 0) throw new Error(problems.join("\n"));
    });
}

async function chosenStacks(stackArgs: readonly string[], flags: RemovalFlags): Promise<string[]> {
  const names: string[] = [];
  // `undefined` resolves to the stack of the project in this folder.
  for (const stackArg of stackArgs.length > 0 ? stackArgs : [undefined]) {
    const name = await resolveStackName(stackArg, flags);
    // An unset variable in a script must not take production down.
    if (!stackArg && !flags.projectName && !flags.force) {
      throw invalidArgument(
        `nothing was removed; to remove this project's stack, run \`skep stack rm ${name}\`, or add --force`,
      );
    }
    names.push(name);
  }
  return names;
}

async function confirmDeletion(
  session: Session,
  names: readonly string[],
  flags: RemovalFlags,
): Promise<void> {
  const found: string[] = [];
  for (const name of names) if ((await describeResources(session, name)).size > 0) found.push(name);
  await checkAllExist("stack", names, async (name) => found.includes(name));
  if (found.length === 0) return;
  const stacks = found.map((name) => `stack ${name}`).join(" and ");
  await confirm(`Remove ${stacks}, and delete the volumes and variables for good?`, flags);
}
