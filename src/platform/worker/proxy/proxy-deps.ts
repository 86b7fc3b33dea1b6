import type { Clock } from "../../../base/clock.ts";
import type { Logger } from "../../../base/log.ts";
import type { Random } from "../../../base/random.ts";
import type { HostProblem } from "../../../network/firewall/describe-refusal.ts";
import type { LoadedBackend } from "./plans/content.ts";

/** What the proxy needs of its host. */
export interface ProxyHost {
  /** The folder for HAProxy's files, which a reboot clears. */
  readonly folder: string;
  /** The address on which it listens; all if undefined. */
  readonly hostIp: string | undefined;
  /** Whether a task or a standalone container has published this TCP port of the node. */
  readonly isPublished: (port: number, hostIp?: string) => boolean;
  /** Makes a certificate that is valid for no host, followed by its key, as PEM. */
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
  /** The kernel's counters of the connections to tasks, which change with each packet; undefined if unknown. */
  readonly tcpCounters: () => string | undefined;
  /** Its command socket. Each worker has another. */
  readonly socketPath: string;
  /** Sends a line to its command socket, and resolves with the answer. */
  ask(command: string): Promise<string>;
  /** Undefined unless it belongs to a service. The names of its servers are "task id:port". */
  backendOf(name: string): Pick<LoadedBackend, "key" | "serviceId" | "isSticky"> | undefined;
}
