import { must } from "../../../src/base/assert.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { shouldRun } from "../../../src/manager/orchestrator/task-queries.ts";
import type { StoreView } from "../../../src/store/store-view.ts";
import type { SimManager } from "../cluster/manager.ts";
import type { SimWorld } from "../cluster/world.ts";
import type { Ground, Run } from "./ground.ts";
import type { SimHost } from "./host.ts";
import {
  hostMemoryBytes,
  rejectedName,
  reservedBytesOf,
  roomFor,
  volumeName,
} from "./workloads.ts";

/** The time in which a node must have found a way to the leader that exists. */
const reconnectMs = 15_000;

/** What all checks go by: the ground truth, who can talk to a leader, and what the user has asked for. */
export class Witness {
  readonly world: SimWorld;
  readonly ground: Ground;
  readonly hosts: readonly SimHost[];
  /** The services that have had a crash, or a change by the user. */
  readonly changed = new Set<string>();
  /** Those among them that an event has hit directly, and not through a dependency. */
  readonly targeted = new Set<string>();
  /** The hosts of each service's tasks before the first fault, if all had room. A change by the user clears it. */
  readonly initialHosts = new Map<string, string[]>();
  isColdStart = false;
  hasOnlyControlFaults = true;
  /** The newest state that a leader has had. */
  view: StoreView;
  readonly #ways = new Map<string, { readonly way: string; readonly sinceMs: number }>();
  #wrongSinceMs = new Map<string, number>();
  #wrongBefore = new Map<string, number>();
  readonly #states = new Map<string, string>();

  constructor(world: SimWorld, ground: Ground, hosts: readonly SimHost[]) {
    this.world = world;
    this.ground = ground;
    this.hosts = hosts;
    this.view = must(this.leader?.store, "a leader").view();
  }

  get leader(): SimManager | undefined {
    return this.hosts.find(
      ({ name, manager }) => manager?.leadership?.isLeading && !this.ground.away.has(name),
    )?.manager;
  }

  /** Those that can run. */
  get services(): Service[] {
    return [...this.view.all("service")].filter(
      ({ spec }) => spec?.annotations?.name !== rejectedName,
    );
  }

  /** The hosts that are neither drained nor removed. */
  get activeHosts(): string[] {
    return this.ground.names.filter(
      (name) => this.view.get("node", name)?.spec?.availability === "ACTIVE",
    );
  }

  /** Begins a round of checks. */
  look(): void {
    const { leader } = this;
    const view = leader?.store?.view();
    if (view && view.index > this.view.index) this.view = view;
    this.#wrongBefore = this.#wrongSinceMs;
    this.#wrongSinceMs = new Map();
    this.#tell("the leader", leader?.name ?? "missing");
    for (const host of this.hosts) {
      const { name } = host;
      const way = leader && this.#wayBetween(host, leader.name);
      if (!way) this.#ways.delete(name);
      else if (this.#ways.get(name)?.way !== way)
        this.#ways.set(name, { way, sinceMs: this.world.timeline.nowMs });
      const { state, hostAnswers } = this.view.get("node", name)?.status ?? {};
      if (state === "DOWN") this.#tell(name, hostAnswers ? "down, but answers" : "down");
      else if (state === "READY_NODE" && this.#states.has(name)) this.#tell(name, "ready");
    }
  }

  /** Reports what is wrong, once each round of checks has found it for `ms`. */
  tolerate(ms: number, wrong: string): void {
    const { nowMs } = this.world.timeline;
    const sinceMs = this.#wrongBefore.get(wrong) ?? nowMs;
    this.#wrongSinceMs.set(wrong, sinceMs);
    if (nowMs - sinceMs >= ms) this.world.report(ms === 0 ? wrong : `${wrong}, for ${ms / 1000} s`);
  }

  isMember(host: string): boolean {
    return this.view.get("node", host) !== undefined;
  }

  /** Whether the host's daemon has had the same way to the same leader for `ms`. */
  isInTouch(host: string, ms = reconnectMs): boolean {
    const sinceMs = this.#ways.get(host)?.sinceMs ?? Number.POSITIVE_INFINITY;
    return this.world.timeline.nowMs - sinceMs >= ms && this.isMember(host);
  }

  /** Whether the user has asked for something that ends the run: an update, fewer replicas, a drain, a removal, a restore or a shutdown. */
  isUnwanted({ task, host }: Run): boolean {
    if (this.ground.shuttingDown.has(host)) return true;
    if (!this.changed.has(task.serviceId)) return false;
    const { view } = this;
    const spec = view.get("service", task.serviceId)?.spec;
    if (spec?.task?.container?.image !== task.spec?.container?.image) return true;
    if (!this.activeHosts.includes(host)) return true;
    const volume = task.spec?.container?.mounts.length ? view.get("volume", volumeName) : undefined;
    if (volume) return volume.transfer !== null || volume.home?.nodeId !== host;
    const others = view
      .tasksOfService(task.serviceId)
      .filter((one) => one.slot !== task.slot && one.desiredState !== "REMOVE");
    const isKept = view
      .tasksOfService(task.serviceId)
      .some((one) => one.slot === task.slot && shouldRun(one));
    return (
      !isKept &&
      new Set(others.map(({ slot }) => slot)).size >= (spec?.replicated?.replicas ?? Infinity)
    );
  }

  /** Whether the slot's crashes leave it a restart. */
  mayRestart(task: Task): boolean {
    const { condition, maxAttempts = 0 } = task.spec?.restart ?? {};
    if (condition === "RESTART_NONE") return false;
    const crashes = this.ground.runsOfSlot(task).filter(({ end }) => end === "crashed");
    return maxAttempts === 0 || crashes.length <= maxAttempts;
  }

  /** Whether the slot must run again once all faults have ended. */
  mustRecover(task: Task): boolean {
    if (task.spec?.restart?.condition === "RESTART_NONE") return false;
    const isBlameless = (run: Run) => run.end !== "crashed" || run.lackedDependency;
    return this.mayRestart(task) || this.ground.runsOfSlot(task).every(isBlameless);
  }

  /** Whether one of the hosts has the memory for another task of the service, and its placement allows one. */
  hasRoom(serviceId: string, hosts: readonly string[]): boolean {
    const spec = this.view.get("service", serviceId)?.spec;
    return hosts.some((name) => {
      const runs = this.ground.runs.filter(({ host, end }) => host === name && !end);
      const replicasMax = spec?.global ? 1 : roomFor(spec?.task?.placement, [name]);
      return (
        reservedBytesOf(spec?.task) <= this.freeBytesOn(name) &&
        runs.filter(({ task }) => task.serviceId === serviceId).length < replicasMax
      );
    });
  }

  freeBytesOn(name: string): number {
    return this.ground.runs
      .filter(({ host, end }) => host === name && !end)
      .reduce((free, { task }) => free - reservedBytesOf(task.spec), hostMemoryBytes);
  }

  target(serviceId: string): void {
    this.changed.add(serviceId);
    this.targeted.add(serviceId);
  }

  #wayBetween(host: SimHost, leader: string): string | undefined {
    const { ground } = this;
    if (ground.away.has(host.name) || !host.hasAddressOf(leader)) return undefined;
    if (ground.passes("control", host.name, leader)) return leader;
    const relays = this.hosts
      .filter(({ name }) => ground.relays(host.name, leader).includes(name) && this.isMember(name))
      .filter((via) => host.hasAddressOf(via.name) && via.hasAddressOf(leader))
      .map(({ name }) => name);
    return relays.length > 0 ? `${leader} through ${relays}` : undefined;
  }

  #tell(subject: string, state: string): void {
    if (this.#states.get(subject) !== state) this.ground.tell(`  ${subject} is ${state}`);
    this.#states.set(subject, state);
  }
}
