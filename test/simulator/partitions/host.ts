import { must } from "../../../src/base/assert.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import type { SimManager } from "../cluster/manager.ts";
import type { SimVolumeNode } from "../cluster/volume-node.ts";
import { type DaemonSurroundings, type HostState, SimDaemon } from "./daemon.ts";
import { HostTasks } from "./host-tasks.ts";
import { firstMemberFile } from "./member.ts";

/** A host whose containers and balancing rules go on without its daemon. */
export class SimHost implements HostState {
  readonly name: string;
  readonly manager: SimManager | undefined;
  readonly volumes: SimVolumeNode | undefined;
  readonly tasks: HostTasks;
  assignments = emptyAssignmentSet;
  backends: readonly EndpointAssignment[] = [];
  memberFile: MemberState;
  boots = 0;
  daemon: SimDaemon | undefined;
  readonly #world: DaemonSurroundings;

  constructor(name: string, world: DaemonSurroundings, volumes: SimVolumeNode | undefined) {
    this.name = name;
    this.manager = [...world.managers.values()].find((one) => one.name === name);
    this.memberFile = firstMemberFile(name, world.ground.ipOf(name), [...world.managers.values()]);
    this.volumes = volumes;
    this.tasks = new HostTasks(name, world, volumes);
    this.#world = world;
    world.ground.names.push(name);
  }

  /** Ends a stop, a freeze or a loss of power. */
  start(): void {
    this.#world.ground.away.delete(this.name);
    this.manager?.start();
    this.daemon ??= new SimDaemon(this, this.#world);
  }

  /** Whether the daemon would dial the other host's daemon at the right address. */
  hasAddressOf(other: string): boolean {
    const { ground, servers } = this.#world;
    if (!servers.has(other)) return ground.hasRoute(this.name, other);
    return this.daemon?.member.managers().includes(ground.addressOf(other)) ?? false;
  }

  freeze(forMs: number): void {
    const { ground, timeline } = this.#world;
    ground.away.set(this.name, "frozen");
    must(this.daemon, "a daemon").process.pausedUntilMs = timeline.nowMs + forMs;
  }

  shutDown(): void {
    this.#world.ground.shuttingDown.add(this.name);
  }

  /** Ends the daemon, and with `power` all else too. */
  stop(power: boolean): void {
    const { ground } = this.#world;
    ground.away.set(this.name, power ? "off" : "stopped");
    must(this.daemon, "a daemon").process.isAlive = false;
    this.daemon = undefined;
    this.manager?.crash(power);
    this.volumes?.daemonEnded(power);
    this.assignments = { ...this.assignments, isComplete: false };
    if (!power) return;
    this.boots += 1;
    this.backends = [];
    if (ground.shuttingDown.has(this.name)) this.tasks.stopAll();
    ground.shuttingDown.delete(this.name);
    for (const run of ground.runs) if (run.host === this.name) this.tasks.end(run, "lost power");
  }
}
