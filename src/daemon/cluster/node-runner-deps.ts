import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Meter } from "../../base/meter.ts";
import type { Random } from "../../base/random.ts";
import type {
  ManagerPlatform,
  ManagerPlatformDeps,
} from "../../platform/wiring/manager/manager-platform.ts";
import type { NodePlatform, NodePlatformDeps } from "../../platform/wiring/worker/node-platform.ts";
import type { WorkerCore } from "../../worker/worker-platform.ts";
import type { SwarmUsers } from "../access/swarm-users.ts";
import type { DaemonConfig } from "../config/config.ts";
import type { LocalEvents } from "../events/local-events.ts";
import type { HostParts } from "../host-parts.ts";
import type { KeyVault } from "../keys/key-vault.ts";
import type { StateDir } from "../state/state-dir.ts";

/** The parts of the daemon that a node needs to run in its swarm. */
export interface NodeRunnerDeps {
  readonly config: DaemonConfig;
  readonly stateDir: StateDir;
  readonly users: Pick<
    SwarmUsers,
    "follow" | "forgetEarlierSwarm" | "noteUnnamedUsers" | "revokeAll" | "report"
  >;
  readonly vault: KeyVault;
  readonly host: HostParts;
  readonly events: LocalEvents;
  /** Called when the Raft log can no longer be written, after which the daemon must exit. */
  readonly onRaftFailed: (error: unknown) => void;
  /** Without it, the worker only runs tasks. */
  readonly workerPlatform:
    | ((
        core: WorkerCore &
          Pick<NodePlatformDeps, "identity" | "addresses" | "alsoServe" | "isLocked">,
      ) => NodePlatform)
    | undefined;
  readonly managerPlatform: ((deps: ManagerPlatformDeps) => ManagerPlatform) | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly meter: Meter;
}
