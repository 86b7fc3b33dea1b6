import type { Command } from "commander";
import { parseKeyFile } from "../../api/syntax/users/public-keys.ts";
import { parseRights } from "../../api/syntax/users/rights.ts";
import type { LoginJson, UsersJson } from "../../api/wire/user.ts";
import { decodeLeniently } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { readBounded, readFlagBytes } from "../../base/flag-file.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { guardedWrite } from "../../operations/guard/guarded-writes.ts";
import { pause } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import { invalid } from "../../project/values/values.ts";
import { checkUserName } from "../access/user-name.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import {
  collect,
  forEachName,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";
import { invitation, resolveSshEndpoint } from "./invitation.ts";

type ChangeFlags = ChangeGuardFlags &
  Partial<Record<"key" | "keyAdd" | "keyRm" | "grant" | "revoke", string[]>>;

const pollMs = 200;
/** A manager that has not reported the change after this many polls gets a warning. */
const pollsMax = 75;
const columns = [
  ["NAME", "Name"],
  ["RIGHTS", "Rights"],
  ["KEYS", "Keys"],
] as const;

/** Adds `skep user` and its commands. */
export function addUserCommands(program: Command, open: OpenSession): void {
  const user = program.command("user").description("Manage who may use the swarm, and for what");
  user
    .command("add")
    .description("Add a user on every manager, and print what the user needs to log in")
    .argument("<name>", "also the common name of the user's TLS certificates")
    .argument(
      "<right...>",
      "such as admin, read, read=STACK, deploy=STACK, route=HOST or secret=NAME",
    )
    .option("--key <file>", "file with public ssh keys, or - for standard input", collect)
    .action((name: string, rights: string[], flags: ChangeFlags) =>
      createOrUpdateUser(open(), "create", name, rights, flags),
    );
  user
    .command("ls")
    .alias("list")
    .description("List the users with their rights and keys")
    .option("-q, --quiet", "print only the names")
    .option("--format <format>", formatHelp)
    .action((flags: ListingFlags) => list(open(), flags));
  withChangeGuardFlags(user.command("update"))
    .description("Change a user's rights or keys, and print again what the user needs to log in")
    .argument("<name>")
    .argument("[right...]", "replace all rights by these")
    .option("--grant <rights>", "add rights, separated by commas", collect)
    .option("--revoke <rights>", "take rights away", collect)
    .option("--key <file>", "replace all keys by those in this file", collect)
    .option("--key-add <file>", "add the keys in this file", collect)
    .option("--key-rm <key>", "remove the key with this fingerprint or name", collect)
    .action((name: string, rights: string[], flags: ChangeFlags) =>
      createOrUpdateUser(open(), "update", name, rights, flags),
    );
  withChangeGuardFlags(user.command("rm"))
    .alias("remove")
    .description("Remove users, which also ends their open logs and terminals")
    .argument("<name...>")
    .action((names: string[], flags: ChangeGuardFlags) => remove(open(), names, flags));
}

async function createOrUpdateUser(
  session: Session,
  verb: "create" | "update",
  nameArg: string,
  rights: readonly string[],
  flags: ChangeFlags,
): Promise<void> {
  const name = checkUserName("<name>", nameArg.normalize());
  const body = {
    Rights: rightsOf("<right>", rights),
    Grant: rightsOf("--grant", flags.grant),
    Revoke: rightsOf("--revoke", flags.revoke),
    Keys: await readKeys("--key", flags.key),
    AddKeys: await readKeys("--key-add", flags.keyAdd),
    RemoveKeys: flags.keyRm ?? [],
  };
  await guardedWrite(session, flags, (extras) => session.client.users[verb](name, body, extras));
  const { Users, Managers } = await waitUntilApplied(session, [name]);
  const user = Users.find(({ Name }) => Name === name);
  // The list is empty if the caller may no longer read it.
  if (user === undefined) return session.print(name);
  session.print(`User ${name} has the rights ${user.Rights.join(", ")}.`);
  if (user.Keys.length === 0)
    return session.print(
      'Without an ssh key, they apply only to TLS certificates of that name; "skep user update --key" adds one.',
    );
  const withHostKeys = Managers.filter(({ HostKeys }) => HostKeys.length > 0);
  if (withHostKeys.length > 0)
    session.print(invitation(name, await Promise.all(withHostKeys.map(resolveSshEndpoint))));
  warnOfLoginBlockers(session, Managers);
}

async function list(session: Session, flags: ListingFlags): Promise<void> {
  checkFormat(flags.format);
  const { Users, Managers } = await session.client.users.list();
  const rows = Users.map(({ Name, Rights, Keys }) => [
    Name,
    Rights.join(", "),
    Keys.map(({ Fingerprint, Comment }) => `${Fingerprint} ${Comment}`.trim()).join(", "),
  ]);
  printList(session, columns, rows, flags);
  if (Users.some(({ Keys }) => Keys.length > 0)) warnOfLoginBlockers(session, Managers);
}

async function remove(
  session: Session,
  nameArgs: readonly string[],
  flags: ChangeGuardFlags,
): Promise<void> {
  const names = nameArgs.map((name) => checkUserName("<name>", name.normalize()));
  const removed: string[] = [];
  try {
    await forEachName(session, names, async (name) => {
      await guardedWrite(session, flags, (extras) => session.client.users.remove(name, extras));
      removed.push(name);
      return name;
    });
  } finally {
    if (removed.length > 0) await waitUntilApplied(session, removed);
  }
}

/**
 * Waits until the managers have applied a change. Warns about managers that have not, or whose access file also grants
 * rights to these users.
 */
async function waitUntilApplied(session: Session, names: readonly string[]): Promise<UsersJson> {
  for (let polls = 1; ; polls += 1) {
    // An administrator may have just revoked their own right to list users.
    const response = await withRetry(session, () => session.client.users.list()).catch(
      ignoring(403),
    );
    if (response === undefined) return { Users: [], Managers: [] };
    const isPending = response.Managers.some(({ State }) => State === "pending");
    if (isPending && polls < pollsMax && (await pause(session.interrupted, pollMs))) continue;
    for (const { Hostname, State, NamesInFile } of response.Managers) {
      if (State !== "applied")
        session.warn(`manager ${Hostname} does not answer, and applies this when it is back`);
      for (const name of names.filter((candidate) => NamesInFile.includes(candidate)))
        session.warn(
          `the access file of ${Hostname} gives rights to ${name} too, until you delete that line`,
        );
    }
    return response;
  }
}

function warnOfLoginBlockers(session: Session, managers: readonly LoginJson[]): void {
  for (const { Hostname, Obstacle, HostKeys, State } of managers) {
    if (Obstacle !== "") session.warn(`keys cannot log in at ${Hostname}, because ${Obstacle}`);
    else if (State === "applied" && HostKeys.length === 0)
      session.warn(`${Hostname} has no .pub files of its host keys; get them with ssh-keyscan`);
  }
}

// Rejects an empty value, so that an unset shell variable is not treated as "no change".
function rightsOf(flag: string, texts: readonly string[] = []): string[] {
  const rights = parseRights(texts.join(" "));
  if (texts.length > 0 && rights.length === 0)
    throw invalid(flag, texts.join(" "), "a right such as deploy=shop");
  return rights;
}

async function readKeys(flag: string, paths: readonly string[] = []): Promise<string[]> {
  const lines: string[] = [];
  for (const path of paths) {
    // Catch key material passed as a path, since the file-not-found error would print it.
    if (/\n|PRIVATE KEY| AAAA/.test(path))
      throw invalidArgument(
        `${flag} takes the name of a .pub file, or - for standard input, and not the key itself`,
      );
    const name = path === "-" ? "standard input" : path;
    const bytes = await (path === "-"
      ? readBounded(process.stdin, name)
      : readFlagBytes(flag, path));
    for (const { key, comment } of parseKeyFile(decodeLeniently(bytes), name))
      lines.push(`${key} ${comment}`);
  }
  return lines;
}
