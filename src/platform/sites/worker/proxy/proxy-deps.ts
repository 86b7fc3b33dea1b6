import type { Clock } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { HostProblem } from "../../../../network/firewall/describe-refusal.ts";
import type { LoadedBackend } from "./plans/runtime-config.ts";

/** What the proxy needs of its host. */
export interface ProxyHost {
  /** The folder for HAProxy's files, which a reboot clears. */
  readonly folder: string;
  /** The address that the proxy listens on; all addresses if undefined. */
  readonly hostIp: string | undefined;
  /** Whether a task or a standalone container has published this TCP port of the node. */
  readonly isPublished: (port: number, hostIp?: string) => boolean;
  /** Generates a placeholder certificate that matches no host, followed by its key, as PEM. */
  readonly makePlaceholder: () => Promise<string>;
  readonly firewall: { siteProblems(): readonly HostProblem[] };
}

export interface ProxyDeps extends ProxyHost {
  readonly nodeId: string;
  /** A folder that outlasts a reboot. */
  readonly stateDir: string;
  /** The namespace of an overlay network, if this node is on it. */
  readonly networkPath: (networkId: string) => string | undefined;
  /** Called when the status has changed. */
  readonly onStatus: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** HAProxy's current worker. */
export interface RunningProxy {
  /** The kernel's TCP counters for connections to tasks, which change with every packet; undefined if unavailable. */
  readonly tcpCounters: () => string | undefined;
  /** The command socket, which is unique to this worker. */
  readonly socketPath: string;
  /** Sends a line to the command socket, and returns the response. */
  ask(command: string): Promise<string>;
  /** Undefined unless the backend belongs to a service. Its servers are named "TASK_ID:PORT". */
  backendOf(name: string): Pick<LoadedBackend, "key" | "serviceId" | "isSticky"> | undefined;
}
