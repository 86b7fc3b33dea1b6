import { parseRights } from "../../api/syntax/users/rights.ts";
import { isUserName } from "../../api/wire/access.ts";
import { ClusterError } from "../../base/errors.ts";
import type { User } from "../../gen/skep/User.ts";
import { clusterErrorToHttp, HttpError } from "../http/http-error.ts";
import type { Caller } from "./caller.ts";
import { Refusal, type RightSource, shellQuote } from "./refusal.ts";
import type { Policy, Rights } from "./rights.ts";

/** What this node knows of the swarm's users. */
export interface KnownUsers {
  /** Empty unless a manager runs here. */
  readonly users: readonly User[];
  /** Names of current and former users. A node remembers them after it stops being a manager. */
  readonly names: ReadonlySet<string>;
  /** Whether the manager has been without a leader for so long that it may have missed a user's removal. */
  readonly isCutOff: boolean;
}

/** A caller's rights. */
export interface CallerPermissions {
  readonly rights: Rights;
  readonly source: RightSource;
  /** The caller has the rights only because there are no users yet. */
  readonly isImplicit?: boolean;
}

export interface PermissionInputs extends KnownUsers {
  /** The access file, if the daemon has one. */
  readonly policy: Policy | undefined;
  /** Set unless a manager runs here. */
  readonly notManager: Error | undefined;
  readonly isInSwarm: boolean;
}

export function ownerOfKey(users: readonly User[], key: string): User | undefined {
  return users.find(({ keys }) => keys.some(({ fingerprint }) => fingerprint === key));
}

/**
 * Resolves the rights of an ssh or TLS caller. Throws a Refusal, or status 503 if this node's user list may be stale.
 */
export function resolvePermissions(
  { user, via, key }: Caller,
  inputs: PermissionInputs,
): CallerPermissions {
  const { users, names, policy, notManager, isCutOff } = inputs;
  const name = user.normalize();
  // `key` is set for logins to the shared ssh account, which never get rights from the access file.
  const fileRights = key === undefined ? policy?.get(name) : undefined;
  const swarmUser =
    key === undefined ? users.find((candidate) => candidate.name === name) : ownerOfKey(users, key);
  if (swarmUser?.name === name && !isCutOff)
    return { rights: new Set([...swarmUser.rights, ...(fileRights ?? [])]), source: "swarm" };
  if (fileRights !== undefined) return { rights: fileRights, source: "file" };
  if (via === "tls" && !inputs.isInSwarm && names.size > 0)
    throw new Refusal(
      `this host has left its swarm, whose users have no rights here now; run "skep swarm init" or "skep swarm join" as root on the host, or give ${name} rights in skepd's --access-file`,
    );
  if (key !== undefined || names.has(name)) {
    // The caller is or was a swarm user, but cannot be confirmed as one now.
    if (notManager !== undefined) throw notManager;
    if (isCutOff) throw clusterErrorToHttp(new ClusterError("NOT_LEADER", "there is no leader"));
    const who = key === undefined ? `${name} is no longer a user` : "this key belongs to no user";
    throw new Refusal(`${who} of the swarm; an administrator can change that with "skep user add"`);
  }
  if (policy !== undefined) return { rights: new Set(), source: "none" };
  // Until there are users or an access file, a valid client certificate gives full access, as in dockerd.
  if (via === "tls" && names.size === 0)
    return { rights: new Set(["admin"]), source: "none", isImplicit: true };
  if (via === "tls") throw new Refusal(unknownNameText(name, notManager === undefined));
  throw new Refusal(
    `this ssh key has the role of ${name}, who is no user; run "skep user add", or start skepd with --access-file`,
  );
}

/** Throws status 409 if the first user would end the rights of the certificate with which it is added. */
export function checkFirstUser(caller: string, name: string, rights: readonly string[]): void {
  const ownName = caller.normalize();
  if (name === ownName && rights.flatMap(parseRights).includes("admin")) return;
  const advice = isUserName(ownName)
    ? `add yourself first with "skep user add ${shellQuote(ownName)} admin"`
    : "no user can have its name, so add the user as root on a manager";
  throw new HttpError(
    409,
    `once the swarm has a user, your certificate loses its rights; ${advice}`,
  );
}

function unknownNameText(name: string, isManager: boolean): string {
  const fact = `the certificate's name ${name} is no user of the swarm`;
  if (!isUserName(name)) return `${fact}; get another one with "skep access client-cert NAME"`;
  return isManager
    ? `${fact}; to add it, an administrator or root on a manager can run "skep user add ${shellQuote(name)} RIGHT"`
    : `only a running manager knows the swarm's users; to give ${name} rights here, start skepd with --access-file`;
}
