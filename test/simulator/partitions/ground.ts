import type { Task } from "../../../src/gen/skep/Task.ts";
import type { Timeline } from "../world/sim-timeline.ts";

/** How often the hosts act, and the promise is checked. */
export const tickMs = 250;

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
  readonly names: string[] = [];
  /** The hosts whose daemon does not run, and why. */
  readonly away = new Map<string, "stopped" | "frozen" | "off">();
  /** The hosts that have begun an orderly shutdown. */
  readonly shuttingDown = new Set<string>();
  cuts: readonly Cut[] = [];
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

  /** Whether a packet arrives, and its answer too. */
  passes(traffic: Traffic, a: string, b: string): boolean {
    const drops = (cut: Cut) =>
      (cut.traffic === traffic || (cut.traffic === "data" && traffic === "large data")) &&
      ((cut.from === a && cut.to === b) || (cut.from === b && cut.to === a));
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
