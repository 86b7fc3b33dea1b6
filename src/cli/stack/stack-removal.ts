import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { hasEnded } from "../../api/wire/task.ts";
import { invalidArgument } from "../../base/errors.ts";
import { hasReason, ignoring } from "../../client/routes/api-error.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { pause } from "../../operations/pause.ts";
import { retryFor } from "../../operations/retry-request.ts";
import { listExpiries, removeStackAndVolumes } from "../../operations/stacks/expiries.ts";
import { removeReleases } from "../../operations/stacks/release-calls.ts";
import { listStackServices } from "../../operations/stacks/stack-state.ts";
import { printRetainedVariables } from "../../operations/stacks/stored-values.ts";
import { listVolumes } from "../../operations/stacks/volume-calls.ts";
import {
  isOnlyOnDownNodes,
  tasksByNode,
  warnOfRemovedStack,
} from "../../operations/wait/unconfirmed-stops.ts";
import { checkAllExist } from "../input/check-all-exist.ts";
import { confirm } from "../input/confirm.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { type ProjectFlags, resolveStackName, withProjectFlags } from "../project/open-project.ts";
import { filterQuery, formatUserError, type OpenSession, type Session } from "../session.ts";

const pollMs = 300;
const inUseTimeoutMs = 30_000;

interface RemovalFlags extends ProjectFlags {
  readonly detach: boolean;
  readonly force?: boolean;
  readonly volumes?: boolean;
  readonly yes?: boolean;
}

/** Adds `skep stack rm` */
export function addStackRemoval(stack: Command, open: OpenSession): void {
  withProjectFlags(stack.command("rm"), { hasFileLetter: false })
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
        if (flags.volumes) await removeWithVolumes(session, name);
        else problems.push(...(await removeStack(session, name, flags.detach)));
      }
      if (problems.length > 0) throw new Error(problems.join("\n"));
    });
}

/**
 * Removes a stack and resolves with the error messages. Networks are removed last, with retries while stopping tasks
 * still use them.
 */
export async function removeStack(
  session: Session,
  name: string,
  detach: boolean,
): Promise<string[]> {
  // A release that is being deployed would create services again.
  await removeReleases(session, name);
  const objects = await listStackObjects(session, name);
  if (objects.length === 0) {
    await printNothingFound(session, name);
    await printRetainedVariables(session, name);
    await warnOfRemovedStack(session, name);
    return [];
  }
  const serviceNames = objects
    .filter(({ noun }) => noun === "service")
    .map((object) => object.name);
  const volumes =
    serviceNames.length === 0 ? [] : await listVolumes(session, { service: serviceNames });
  const problems: string[] = [];
  for (const { noun, id, name: objectName } of objects) {
    session.print(`Removing ${noun} ${objectName}`);
    try {
      await removeWhenFree(session, noun, id);
    } catch (error) {
      problems.push(`failed to remove ${noun} ${objectName}: ${formatUserError(error)}`);
    }
  }
  const retainedVolumes = new Set(volumes.map(({ ID }) => ID));
  for (const id of retainedVolumes) session.print(escapeControl(`Keeping volume ${id}`));
  if (retainedVolumes.size > 0) session.print("The next deploy finds the data again.");
  // Users may paste the suggested command, so it must not list external volumes.
  const ownedVolumes = new Set(
    volumes.flatMap(({ ID, Labels }) => (Labels[stackLabel] === name ? ID : [])),
  );
  if (ownedVolumes.size > 0)
    session.print(`To delete it:\n  skep volume rm --cluster ${[...ownedVolumes].join(" ")}`);
  if (retainedVolumes.size > 0 && (await listExpiries(session)).some(({ Stack }) => Stack === name))
    session.print("The stack's own volumes still expire; `skep stack ls` says when.");
  await printRetainedVariables(session, name);
  if (!detach) await waitForEnd(session, name);
  await warnOfRemovedStack(session, name);
  return problems;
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
  for (const name of names)
    if ((await describeResources(session, name, [])).size > 0) found.push(name);
  await checkAllExist("stack", names, async (name) => found.includes(name));
  if (found.length === 0) return;
  const stacks = found.map((name) => `stack ${name}`).join(" and ");
  await confirm(`Remove ${stacks}, and delete the volumes and variables for good?`, flags);
}

async function printNothingFound(session: Session, name: string): Promise<void> {
  session.print(`Nothing found in stack: ${name}`);
  const hint = await suggestNames(session, [{ name, kinds: ["stack"] }]);
  if (hint !== "") session.warn(`there is no stack ${name}${hint}`);
}

// The leader performs the removal, so that it completes even if this command is interrupted.
async function removeWithVolumes(session: Session, name: string): Promise<void> {
  const serviceNames = (await listStackServices(session, name)).map(({ Spec }) => Spec.Name);
  const mounted =
    serviceNames.length === 0 ? [] : await listVolumes(session, { service: serviceNames });
  const before = await describeResources(session, name, mounted);
  await removeStackAndVolumes(session, name);
  await warnOfRemovedStack(session, name);
  const after = await describeResources(session, name, mounted);
  if (before.size === 0) await printNothingFound(session, name);
  for (const part of before) session.print(`${after.has(part) ? "Keeping" : "Removed"} ${part}`);
  if (after.size > 0)
    session.print(
      "What is kept is external, older than the stack, or shared with others; `skep volume rm --cluster VOLUME` deletes such a volume.",
    );
}

/**
 * Lists the stack's resources, such as "volume shop_data". Volumes being removed count as gone: a down node deletes its
 * copies when it returns.
 */
async function describeResources(
  session: Session,
  name: string,
  mounted: readonly { ID: string }[],
): Promise<Set<string>> {
  const objects = await listStackObjects(session, name);
  const volumes = (await listVolumes(session, {})).filter(
    ({ ID, Labels, State }) =>
      State !== "removing" &&
      (Labels[stackLabel] === name || mounted.some((volume) => volume.ID === ID)),
  );
  const variables = await session.client.variables.list(name).catch(() => []);
  return new Set([
    ...objects.map((object) => `${object.noun} ${object.name}`),
    ...volumes.map(({ ID }) => `volume ${ID}`),
    ...(variables.length > 0 ? ["the stored variables"] : []),
  ]);
}

/** In the order of removal. */
async function listStackObjects(session: Session, name: string) {
  const filters = filterQuery([], { label: [`${stackLabel}=${name}`] });
  const { secrets, configs, networks } = session.client;
  const object = (noun: Noun, id: string, name: string) => ({ noun, id, name });
  return [
    ...(await listStackServices(session, name)).map(({ ID, Spec }) =>
      object("service", ID, Spec.Name),
    ),
    ...(await secrets.list({ filters })).map(({ ID, Spec }) => object("secret", ID, Spec.Name)),
    ...(await configs.list({ filters })).map(({ ID, Spec }) => object("config", ID, Spec.Name)),
    ...(await networks.list({ filters })).map(({ Id, Name }) => object("network", Id, Name)),
  ];
}

type Noun = "service" | "secret" | "config" | "network";

async function removeWhenFree(session: Session, noun: Noun, id: string): Promise<void> {
  await retryFor(session, () => session.client[`${noun}s`].remove(id).catch(ignoring(404)), {
    when: (error) => hasReason(error, "in-use"),
    timeoutMs: inUseTimeoutMs,
    pauseMs: pollMs,
  });
}

async function waitForEnd(session: Session, name: string): Promise<void> {
  const filters = filterQuery([], { label: [`${stackLabel}=${name}`] });
  for (;;) {
    const tasks = await session.client.tasks.list({ filters });
    const live = tasks.filter((task) => !hasEnded(task));
    if (live.length === 0) return;
    const remainingByNode = tasksByNode(live, await session.client.nodes.list());
    if (remainingByNode.length > 0 && isOnlyOnDownNodes(remainingByNode)) return;
    if (!(await pause(session.interrupted, pollMs))) return;
  }
}
