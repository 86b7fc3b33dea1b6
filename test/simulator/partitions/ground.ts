import { splitHostPort } from "../../../src/base/ip.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { defaultSwarmPort, workerImagePort } from "../../../src/model/defaults.ts";
import type { Timeline } from "../world/sim-timeline.ts";

/** How often the hosts act, and the promise is checked. */
export const tickMs = 250;

/** The name of all machines that have taken a freed address. They are nodes of another swarm. */
export const stranger = "a stranger";

/** A clone has the name of its original with this suffix. */
export const cloneSuffix = "'";

/** The node that a machine takes itself for. */
export function nodeIdOf(machine: string): string {
  return machine.replace(cloneSuffix, "");
}

/** What a fault drops on the way from one host to another. */
export type Traffic = "control" | "data" | "large data";

export interface Cut {
  readonly traffic: Traffic;
  readonly from: string;
  readonly to: string;
}

/** One run of a task's program. */
export interface Run {
  readonly task: Task;
  readonly host: string;
  readonly startMs: number;
  end?: "stopped" | "crashed" | "lost power" | "completed";
  /** Since when it accepts requests and answers none. */
  hungAtMs?: number;
  /** Whether it has crashed only because a service that it needs did not answer. */
  lackedDependency?: boolean;
}

/** What is true of the hosts and the network, whatever the daemons believe. */
export class Ground {
  /** Without clones. */
  readonly names: string[] = [];
  /** The hosts whose daemon does not run, and why. */
  readonly away = new Map<string, "stopped" | "frozen" | "off">();
  /** The hosts that have begun an orderly shutdown. */
  readonly shuttingDown = new Set<string>();
  cuts: readonly Cut[] = [];
  /** Who has each IP address. A host that is off keeps its address until another machine takes it. */
  readonly holders = new Map<string, string>();
  /** For each host, the addresses to which its assignments send the data for other hosts. */
  readonly routes = new Map<string, ReadonlyMap<string, string>>();
  readonly #ips = new Map<string, string>();
  readonly runs: Run[] = [];
  /** The tasks that have a network namespace, which outlasts a crash until the daemon removes it. */
  readonly sandboxes = new Set<string>();
  /** What has happened, for the report of a failure. */
  readonly story: string[] = [];
  /** Is called when a run has begun or ended. */
  onRun: (run: Run) => void = () => {};
  readonly #timeline: Timeline;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  tell(text: string): void {
    this.story.push(`${(this.#timeline.nowMs / 1000).toFixed(1).padStart(6)} s  ${text}`);
  }

  isOn(host: string): boolean {
    return this.away.get(host) !== "off";
  }

  /** The address that the host has, or had last. */
  ipOf(host: string): string {
    const ip = this.#ips.get(host);
    return ip ?? this.assign(host, `10.77.0.${this.#ips.size + 1}`);
  }

  /** Gives a host an address instead of its previous one, and returns it. */
  assign(host: string, ip: string): string {
    const before = this.#ips.get(host) ?? "";
    if (this.holders.get(before) === host) this.holders.delete(before);
    this.#ips.set(host, ip);
    this.holders.set(ip, host);
    return ip;
  }

  /** The "ip:port" at which the host's daemon listens. */
  addressOf(host: string): string {
    return `${this.ipOf(host)}:${host.startsWith("m") ? defaultSwarmPort : workerImagePort}`;
  }

  /** The machine that has the IP address of an "ip:port". */
  holderOf(address: string): string | undefined {
    return this.holders.get(splitHostPort(address, 0).host);
  }

  /** The host whose daemon would accept a connection to an "ip:port". */
  listenerAt(address: string): string | undefined {
    const host = this.holderOf(address);
    return host && host !== stranger && this.addressOf(host) === address ? host : undefined;
  }

  /** Whether the assignments of `from` have no outdated address of `to`. */
  hasRoute(from: string, to: string): boolean {
    const ip = this.routes.get(from)?.get(to);
    return ip === undefined || from === to || this.holders.get(ip) === to;
  }

  /** Whether a packet arrives, and its answer too. A control packet must have been sent to the right address. */
  passes(traffic: Traffic, a: string, b: string): boolean {
    const drops = (cut: Cut) =>
      (cut.traffic === traffic || (cut.traffic === "data" && traffic === "large data")) &&
      ((cut.from === a && cut.to === b) || (cut.from === b && cut.to === a));
    if (traffic !== "control" && !(this.hasRoute(a, b) && this.hasRoute(b, a))) return false;
    return this.isOn(a) && this.isOn(b) && !this.cuts.some(drops);
  }

  /** The hosts whose daemons could pass on a connection between the two. */
  relays(a: string, b: string): string[] {
    return this.names.filter((via) => via !== a && via !== b && this.connects(a, b, via));
  }

  /** Whether a control connection works, directly or through the daemon of `via`. */
  connects(a: string, b: string, via: string | undefined): boolean {
    if (via === undefined) return this.passes("control", a, b);
    return !this.away.has(via) && this.passes("control", a, via) && this.passes("control", via, b);
  }

  running(serviceId: string): Run[] {
    return this.runs.filter(({ task, end }) => !end && task.serviceId === serviceId);
  }

  /** All runs in the slot of the task, oldest first. */
  runsOfSlot(task: Task): Run[] {
    return this.runs.filter((run) => slotName(run.task) === slotName(task));
  }

  begin(task: Task, host: string): Run {
    const run = { task, host, startMs: this.#timeline.nowMs };
    this.runs.push(run);
    this.tell(`  ${runName(run)} started`);
    this.onRun(run);
    return run;
  }

  end(run: Run, how: NonNullable<Run["end"]>): void {
    run.end = how;
    this.tell(`  ${runName(run)} ${how}`);
    this.onRun(run);
  }
}

export function slotName({ serviceAnnotations, slot, nodeId, jobIteration }: Task): string {
  return `${serviceAnnotations?.name}.${slot === 0 && !jobIteration ? nodeId : slot}`;
}

export function runName({ task, host }: Run): string {
  return `${slotName(task)} (${task.id.slice(0, 4)}) on ${host}`;
}
