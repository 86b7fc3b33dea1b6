import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { listVolumes } from "../../operations/stacks/volume-calls.ts";
import { scopedName, serviceNameOf } from "../../project/names.ts";
import { formatUserError, type OpenSession, type Session } from "../session.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "./open-project.ts";

/** The project against which short names are resolved: in stack "shop", "web" means "shop_web". */
export interface Scope {
  readonly stack: string;
  /** Whether a flag selected the project. If so, names never resolve to objects outside it. */
  readonly isExplicit: boolean;
}

/** Whether a command only reads the objects that it names. One that changes them refuses an ambiguous name. */
export type NameUse = "read" | "change";

/** The subcommands of `service`, `job` and `volume` that only read. */
const readingCommands = [
  "ls",
  "ps",
  "inspect",
  "logs",
  "history",
  "failures",
  "forward",
  "backups",
  "fetch",
  "verify",
];

/** Resolves a possibly short name to a full name. `existing` maps all objects of that kind to their stack, or to "". */
export function resolveShortName(
  name: string,
  { stack, isExplicit }: Scope,
  existing: ReadonlyMap<string, string>,
): string {
  // A service's name may be a DNS-safe variant of its key. Other objects are simply prefixed with the stack.
  const serviceName = serviceNameOf(stack, name);
  const scoped = existing.get(serviceName) === stack ? serviceName : scopedName(stack, name);
  if (existing.has(name)) return isExplicit && existing.get(name) !== stack ? scoped : name;
  // Always prefix a short name, or the daemon could match "db" as an ID prefix in any stack.
  const looksLikeId = /^[a-z0-9]{12,}$/.test(name);
  const hasStackPrefix = name.startsWith(scopedName(stack, ""));
  const isShort = isExplicit && !looksLikeId && !hasStackPrefix;
  return isShort || existing.get(scoped) === stack ? scoped : name;
}

/** The stack's object that `name` is short for, if an object outside the stack has exactly that name too. */
export function shadowedName(
  name: string,
  { stack, isExplicit }: Scope,
  existing: ReadonlyMap<string, string>,
): string | undefined {
  if (isExplicit || !existing.has(name) || existing.get(name) === stack) return undefined;
  return [serviceNameOf(stack, name), scopedName(stack, name)].find(
    (scoped) => existing.get(scoped) === stack,
  );
}

/** Makes commands whose first argument names services or volumes accept short names. */
export function acceptShortNames(
  commands: readonly Command[],
  kind: "service" | "volume",
  open: OpenSession,
): void {
  const expand = kind === "service" ? fullServiceNames : fullVolumeNames;
  for (const command of commands) {
    if (!command.registeredArguments[0]?.name().startsWith(kind)) continue;
    const use = readingCommands.includes(command.name()) ? "read" : "change";
    withScopeFlags(command).hook("preAction", async () => {
      const argument: string | string[] | undefined = command.processedArgs[0];
      if (argument === undefined) return;
      const names = await expand(open, [argument].flat(), command.opts(), use);
      command.processedArgs[0] = Array.isArray(argument) ? names : names[0];
      // `volume restore --into` names a volume too.
      const { into } = command.opts<{ into?: string }>();
      if (into)
        command.setOptionValue("into", (await expand(open, [into], command.opts(), use))[0]);
    });
  }
}

/** Expands short service names in arguments such as "web", "web.2" and "web=3". */
export async function fullServiceNames(
  open: OpenSession,
  words: readonly string[],
  flags: ProjectFlags,
  use: NameUse = "read",
): Promise<readonly string[]> {
  const scope = await scopeOf(open, flags);
  if (scope === undefined) return words;
  const session = open();
  const existing = await serviceStacks(session);
  return words.map((word) => resolveServiceArgument(session, word, scope, existing, use));
}

/** The names of all services, each with its stack or "". */
export async function serviceStacks({ client }: Session): Promise<Map<string, string>> {
  const services = await client.services.list();
  return new Map(services.map(({ Spec }) => [Spec.Name, Spec.Labels[stackLabel] ?? ""]));
}

/**
 * For container commands: the service or slot that `name` refers to. Undefined if there is none, or if a container has
 * exactly that name.
 */
export async function serviceInsteadOfContainer(
  session: Session,
  name: string,
  flags: ProjectFlags,
  use: NameUse = "read",
): Promise<string | undefined> {
  if (choosesProject(flags)) return (await fullServiceNames(() => session, [name], flags))[0];
  // The daemon also finds a container whose ID merely starts with "db".
  const container = await session.client.containers.inspect(name).catch(() => undefined);
  if (container?.Name === `/${name}`) return undefined;
  const existing = await serviceStacks(session).catch((error: unknown) => {
    // Ignore the error on a worker, which cannot list services. On a manager without quorum, rethrow it instead of
    // reporting "not found".
    const isManager = !/not a swarm manager/i.test(formatUserError(error));
    if (!container && isManager && hasStatus(error, 500, 503, 504)) throw error;
  });
  if (!existing?.size) return undefined;
  const scope = await scopeOf(() => session, flags);
  const full = scope ? resolveServiceArgument(session, name, scope, existing, use) : name;
  return existing.has(full.replace(/\.\d+$/, "")) ? full : undefined;
}

/** Whether a flag names the project, rather than the current folder. */
export function choosesProject({
  projectName,
  file,
  envFile,
  projectDirectory,
}: ProjectFlags): boolean {
  return (projectName ?? file ?? envFile ?? projectDirectory) !== undefined;
}

export async function fullVolumeNames(
  open: OpenSession,
  names: readonly string[],
  flags: ProjectFlags,
  use: NameUse = "read",
): Promise<readonly string[]> {
  const scope = await scopeOf(open, flags);
  if (scope === undefined) return names;
  const session = open();
  const existing = await volumeStacks(session);
  // A deleted volume with backups counts as existing, so that restoring it does not overwrite its namesake.
  const addIfBackedUp = async (name: string, stack: string) => {
    if (existing.has(name)) return;
    const backups = await session.client.backups.list(name, { partial: true }).catch(() => []);
    if (backups.length > 0) existing.set(name, stack);
  };
  for (const name of names) {
    await addIfBackedUp(name, "");
    if (existing.has(name) && existing.get(name) !== scope.stack)
      await addIfBackedUp(scopedName(scope.stack, name), scope.stack);
  }
  return names.map((name) => resolveName(session, name, scope, existing, use));
}

/** For a command that takes only full volume names: throws if one of them is also short for a volume of the project. */
export async function checkFullVolumeNames(
  session: Session,
  names: readonly string[],
): Promise<void> {
  const stack = await projectStack().catch(() => undefined);
  if (stack === undefined) return;
  // A node that cannot list the cluster's volumes, such as a worker, still knows its own.
  const existing = await volumeStacks(session).catch(async () => {
    const { Volumes } = await session.client.volumes.list();
    return new Map((Volumes ?? []).map(({ Name, Labels }) => [Name, Labels?.[stackLabel] ?? ""]));
  });
  for (const name of names)
    resolveName(session, name, { stack, isExplicit: false }, existing, "change");
}

async function volumeStacks(session: Session): Promise<Map<string, string>> {
  const volumes = await listVolumes(session, {});
  return new Map(volumes.map(({ ID, Labels }) => [ID, Labels[stackLabel] ?? ""]));
}

function resolveServiceArgument(
  session: Session,
  word: string,
  scope: Scope,
  existing: ReadonlyMap<string, string>,
  use: NameUse,
): string {
  // Replace only the name in "web.2" or "web=3". It ends at the first "." or "=", unless it is a compose key that has
  // dots itself.
  const key = word.replace(/\.\d+$|=.*/, "");
  const isKey = existing.get(serviceNameOf(scope.stack, key)) === scope.stack;
  return word.replace(isKey ? key : /^[^.=]+/, (name) =>
    resolveName(session, name, scope, existing, use),
  );
}

function resolveName(
  session: Session,
  name: string,
  scope: Scope,
  existing: ReadonlyMap<string, string>,
  use: NameUse,
): string {
  const shadowed = shadowedName(name, scope, existing);
  if (shadowed && use === "change") throw ambiguousName(name, shadowed, scope.stack);
  if (shadowed)
    session.warn(`${name} exists under that very name, so it is meant, and not ${shadowed}`);
  return resolveShortName(name, scope, existing);
}

/** The refusal of a `name` that is short for `shadowed`, and the name of something outside the stack. */
export function ambiguousName(name: string, shadowed: string, stack: string): Error {
  const variables = ["COMPOSE_PROJECT_NAME", "COMPOSE_FILE", "COMPOSE_ENV_FILES"].filter(
    (key) => process.env[key],
  );
  const unset = variables.length > 0 ? `, without ${variables.join(" and ")}` : "";
  return failedPrecondition(
    `${name} is ambiguous, because it is short for ${shadowed} and also exists outside stack ${stack}; for the stack's, write ${shadowed}; for the other, run the command outside the project's folder${unset}`,
  );
}

async function scopeOf(open: OpenSession, flags: ProjectFlags): Promise<Scope | undefined> {
  const isExplicit = choosesProject(flags);
  const stack = await projectStack(flags).catch((error: unknown) => {
    if (isExplicit) throw error;
    // Full names must work even if the folder has a broken compose file.
    open().warn(`short names do not work here: ${formatUserError(error)}`);
  });
  return stack ? { stack, isExplicit } : undefined;
}

/**
 * Adds the project flags. Omits -f, which users would read as "force", and omits --env-file on commands with --env,
 * where it would suggest container variables.
 */
export function withScopeFlags(command: Command): Command {
  const setsVariables = command.options.some(
    ({ long }) => long === "--env" || long === "--env-add",
  );
  return withProjectFlags(command, { hasEnvFile: !setsVariables, hasFileLetter: false });
}
