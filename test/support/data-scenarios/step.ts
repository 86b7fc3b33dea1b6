import type { Edit, Hostname, ServiceName } from "./project.ts";

/** After an "outage" the host returns only when the cluster has given its tasks up. */
export const faultKinds = ["crash", "daemon", "power", "leader", "outage"] as const;

export interface Fault {
  readonly kind: (typeof faultKinds)[number];
  /** A service stands for the host on which it runs. */
  readonly host: Hostname | ServiceName;
  /** From the start of its step. */
  readonly afterMs: number;
}

/** One event of a scenario. Each makes sense after any others, so that a scenario can be shortened. */
export interface Step {
  /** Deploys the project with these edits. They are dropped if that fails. */
  readonly edits?: readonly Edit[];
  readonly failing?: ServiceName;
  /** Adds `-V` to the deploy. */
  readonly renews?: boolean;
  /** Command lines of `skep`. VOLUME stands for some volume that is in use, and HOST for the host of "app". */
  readonly commands?: readonly string[];
  /** Backs up some volume that is in use, and restores it a moment later. */
  readonly restores?: boolean;
  /** Backs up the volume with this key in the compose file. */
  readonly backsUp?: string;
  /** Restores an earlier backup of the scenario; 0 is the latest. */
  readonly restoresAge?: number;
  /** After a backup, the service's host dies, and the user follows the advice of `status`. */
  readonly losesHostOf?: ServiceName;
  /** Removes the service's mount at /data with `service update --mount-rm`. */
  readonly unmounts?: ServiceName;
  readonly fault?: Fault;
  /** If Skep says that data is left behind or set aside, the user runs the command that it names. */
  readonly regrets?: boolean;
  /** For examples: the step must succeed, and no warning excuses a missing marker. */
  readonly keepsAll?: boolean;
}
