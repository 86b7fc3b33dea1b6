import { must } from "../../../src/base/assert.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { checkNotClonedManager } from "../../../src/daemon/cluster/copied-manager.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import type { SimManager } from "../cluster/manager.ts";
import type { SimVolumeNode } from "../cluster/volume-node.ts";
import { type DaemonSurroundings, type HostState, SimDaemon } from "./daemon.ts";
import { nodeIdOf } from "./ground.ts";
import type { History, Moment } from "./history.ts";
import { HostTasks } from "./host-tasks.ts";
import { firstMemberFile } from "./member.ts";

/** What makes a machine, besides the content of its disk. */
interface Parts {
  readonly manager: SimManager | undefined;
  readonly volumes: SimVolumeNode | undefined;
  readonly history: History;
}

/** A host whose containers and balancing rules go on without its daemon. */
export class SimHost implements HostState {
  readonly name: string;
  readonly manager: SimManager | undefined;
  readonly volumes: SimVolumeNode | undefined;
  readonly tasks: HostTasks;
  readonly history: History;
  followed: Moment | undefined;
  assignments = emptyAssignmentSet;
  checkpoint = 0;
  readonly keptData = new Set<string>();
  backends: readonly EndpointAssignment[] = [];
  memberFile: MemberState;
  boots = 0;
  bootId = "boot 0";
  daemon: SimDaemon | undefined;
  readonly #world: DaemonSurroundings;

  constructor(name: string, world: DaemonSurroundings, { manager, volumes, history }: Parts) {
    this.name = name;
    this.manager = manager;
    this.history = history;
    this.memberFile = firstMemberFile(name, world.ground.ipOf(name), [...world.managers.values()]);
    this.volumes = volumes;
    this.tasks = new HostTasks(name, world, volumes);
    this.#world = world;
  }

  /**
   * Another machine with a copy of this one's disk, and without a daemon. With `isRunning` it has this one's boot and
   * containers too. Named volumes cannot be copied.
   */
  copy(name: string, isRunning = false): SimHost {
    const isOnlyManager = this.manager !== undefined && this.#world.managers.size === 1;
    const copy = new SimHost(name, this.#world, {
      manager: this.manager?.copy(name, isOnlyManager),
      volumes: undefined,
      history: isOnlyManager ? this.history.fork() : this.history,
    });
    copy.tasks.copyFrom(this.tasks, isRunning);
    copy.memberFile = this.memberFile;
    copy.checkpoint = this.checkpoint;
    copy.followed = this.followed;
    copy.assignments = { ...this.assignments, isComplete: false };
    copy.bootId = isRunning ? this.bootId : this.#newBootId();
    return copy;
  }

  /** Like `start`, after the check for a clone that a starting daemon makes. */
  async boot(): Promise<void> {
    const { ground, members } = this.#world;
    ground.away.set(this.name, "stopped");
    try {
      await checkNotClonedManager(this.memberFile, {
        isLocal: (ip) => ip === ground.ipOf(this.name),
        nodeIdAt: async (address) => {
          const other = ground.listenerAt(address) ?? "";
          const answers = members.get(other)?.isAlive && !ground.away.has(other);
          return answers ? nodeIdOf(other) : undefined;
        },
        writeMember: async (state) => {
          this.memberFile = state;
        },
      });
    } catch (error) {
      this.#world.onRefusedAsCopy(this, errorMessage(error));
      return;
    }
    this.start();
  }

  /** Keeps this machine as it is now for `forMs`, like a snapshot with memory, while a copy has its place. */
  suspend(forMs: number): void {
    const { connections, timeline } = this.#world;
    const { process } = must(this.daemon, "a daemon");
    process.pausedUntilMs = timeline.nowMs + forMs;
    connections.reset(process);
  }

  resume(): void {
    this.#world.ground.away.delete(this.name);
    this.manager?.resume();
    this.daemon?.listen();
    this.tasks.resume();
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
    if (this.daemon) this.daemon.process.isAlive = false;
    this.daemon = undefined;
    this.manager?.crash(power);
    this.volumes?.daemonEnded(power);
    this.assignments = { ...this.assignments, isComplete: false };
    if (!power) return;
    this.boots += 1;
    this.bootId = this.#newBootId();
    this.backends = [];
    if (ground.shuttingDown.has(this.name)) this.tasks.stopAll();
    ground.shuttingDown.delete(this.name);
    this.tasks.losePower();
  }

  #newBootId(): string {
    return `boot of ${this.name} after ${this.#world.timeline.nowMs} ms`;
  }
}
