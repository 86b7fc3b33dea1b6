import type { NetworkCreateJson } from "./requests.ts";
import type { ServiceSpecJson } from "./service.ts";

/** The account with which the swarm's users log in at a manager's sshd. packaging/debian knows this name too. */
export const sshAccount = "skep-user";

export interface UserJson {
  readonly Name: string;
  readonly Rights: readonly string[];
  readonly Keys: readonly { Key: string; Comment: string; Fingerprint: string }[];
}

/** How users reach one manager. */
export interface LoginJson {
  readonly NodeID: string;
  readonly Hostname: string;
  /** "applied" once the manager has the last change of the users. */
  readonly State: "applied" | "pending" | "down";
  /** The ssh:// address that its label has, or "". */
  readonly SSH: string;
  /** The address at which other managers reach it. */
  readonly IP: string;
  /** The port of its sshd; 0 if that is unknown. */
  readonly Port: number;
  readonly HostKeys: readonly string[];
  /** Why keys cannot log in there, or "". */
  readonly Obstacle: string;
  /** The present and removed users to whom its access file gives rights too. */
  readonly NamesInFile: readonly string[];
}

/** The response of GET /swarm/users. */
export interface UsersJson {
  readonly Users: readonly UserJson[];
  readonly Managers: readonly LoginJson[];
}

/** The body of POST /swarm/users/{name}/create and /update. Each key is one line, as in a .pub file. */
export interface UserChangeJson {
  /** Unless they are empty, these two replace what the user has. */
  readonly Rights?: readonly string[];
  readonly Keys?: readonly string[];
  readonly Grant?: readonly string[];
  readonly Revoke?: readonly string[];
  readonly AddKeys?: readonly string[];
  /** Fingerprints or comments. */
  readonly RemoveKeys?: readonly string[];
}

/** The body of POST /stacks/{name}/rights/dry-run: what a deploy is about to do. */
export interface DeployIntentJson {
  /** The stack whose variables it takes, or "". */
  readonly EnvFrom: string;
  /** The query of each build. */
  readonly Builds: readonly string[];
  readonly Changed: readonly ServiceSpecJson[];
  readonly Unchanged: readonly ServiceSpecJson[];
  readonly Networks: readonly NetworkCreateJson[];
  /** The names of those that the project defines. */
  readonly Secrets: readonly string[];
  readonly Configs: readonly string[];
}
