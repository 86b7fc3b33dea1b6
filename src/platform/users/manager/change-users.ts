import { isDeepStrictEqual } from "node:util";
import { parsePublicKey } from "../../../api/syntax/users/public-keys.ts";
import { parseRights } from "../../../api/syntax/users/rights.ts";
import { ClusterError, invalidArgument } from "../../../base/errors.ts";
import { lastOfEach } from "../../../base/lists.ts";
import type { ChangeUserRequest } from "../../../gen/skep/ChangeUserRequest.ts";
import type { User } from "../../../gen/skep/User.ts";
import type { UserKey } from "../../../gen/skep/UserKey.ts";
import type { Users } from "../../../gen/skep/Users.ts";

// These limits exist because the whole user list is part of every write of the cluster object.
const keysMax = 20;
const rightsMax = 100;
const usersMax = 200;
const bytesMax = 256 * 1024;

/** Adds or updates a user. Adding an identical user again is a no-op. */
export function withUser(before: Users, request: ChangeUserRequest): Users {
  const { name, isNew } = request;
  const existing = isNew
    ? before.users.find((candidate) => candidate.name === name)
    : requireUser(before, name);
  const emptyUser: User = { name, rights: [], keys: [] };
  const base = existing && !isNew ? existing : emptyUser;
  const user = { name, rights: nextRights(base, request), keys: nextKeys(base, request) };
  const differsFromExisting =
    existing !== undefined && !isDeepStrictEqual(rightsAndKeysOf(existing), rightsAndKeysOf(user));
  if (isNew && differsFromExisting)
    throw new ClusterError("ALREADY_EXISTS", `user ${name} exists; "skep user update" changes it`);
  const others = before.users.filter((candidate) => candidate !== existing);
  const conflicting = others.find(({ keys }) =>
    keys.some((a) => user.keys.some((b) => a.key === b.key)),
  );
  if (conflicting !== undefined)
    throw invalidArgument(
      `user ${conflicting.name} has this key already; each user needs a key of their own`,
    );
  const after = {
    ...before,
    users: [...others, user].sort((a, b) => (a.name < b.name ? -1 : 1)),
    removedNames: before.removedNames.filter((candidate) => candidate !== name),
  };
  if (after.users.length > usersMax || Buffer.byteLength(JSON.stringify(after)) > bytesMax)
    throw invalidArgument(
      `a swarm has at most ${usersMax} users, with ${bytesMax / 1024} KiB of names, keys and rights; remove some`,
    );
  return after;
}

export function withoutUser(before: Users, name: string): Users {
  const user = requireUser(before, name);
  const users = before.users.filter((candidate) => candidate !== user);
  return { ...before, users, removedNames: [...before.removedNames, name] };
}

function requireUser({ users }: Users, name: string): User {
  const user = users.find((candidate) => candidate.name === name);
  if (user !== undefined) return user;
  throw new ClusterError("NOT_FOUND", `the swarm has no user ${name}; "skep user ls" lists them`);
}

function nextRights({ name, rights }: User, request: ChangeUserRequest): string[] {
  const parse = (texts: readonly string[]) =>
    checkCount(texts.flatMap(parseRights), rightsMax, "rights");
  const base = request.rights.length > 0 ? parse(request.rights) : rights;
  const revoked = parse(request.revoked);
  const absent = revoked.find((right) => !base.includes(right));
  if (absent !== undefined)
    throw invalidArgument(
      `user ${name} has no right "${absent}" to revoke, only ${base.join(", ")}`,
    );
  const next = new Set([
    ...base.filter((right) => !revoked.includes(right)),
    ...parse(request.granted),
  ]);
  if (next.size === 0)
    throw invalidArgument(
      `user ${name} needs a right, such as read; "skep user rm" removes a user`,
    );
  return checkCount([...next], rightsMax, "rights");
}

function nextKeys({ name, keys }: User, request: ChangeUserRequest): UserKey[] {
  const parse = (lines: string[]) => checkCount(lines, keysMax, "keys").map(parsePublicKey);
  let next = request.keys.length > 0 ? parse(request.keys) : keys;
  for (const ref of request.removedKeys) {
    const remaining = next.filter(
      ({ fingerprint, comment }) => ref !== fingerprint && ref !== comment,
    );
    if (ref === "" || remaining.length === next.length)
      throw invalidArgument(
        `user ${name} has no key with this fingerprint or name; see "skep user ls"`,
      );
    next = remaining;
  }
  const distinct = lastOfEach([...next, ...parse(request.addedKeys)], ({ key }) => key);
  return checkCount(distinct, keysMax, "keys");
}

function rightsAndKeysOf({ rights, keys }: User): Set<string> {
  return new Set([...rights, ...keys.map(({ key }) => key)]);
}

function checkCount<T>(items: T[], max: number, noun: string): T[] {
  if (items.length > max) throw invalidArgument(`a user has at most ${max} ${noun}`);
  return items;
}
