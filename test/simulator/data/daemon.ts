import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { type Clock, sleep } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { NodeDescription } from "../../../src/gen/skep/NodeDescription.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import type { TaskStatusUpdate } from "../../../src/gen/skep/TaskStatusUpdate.ts";
import type { Dispatcher } from "../../../src/manager/dispatcher/dispatcher.ts";
import { containerIdOf } from "../../../src/model/task-name.ts";
import { VolumeAgent } from "../../../src/platform/storage/worker/commands/volume-agent.ts";
import { createTaskStorage } from "../../../src/platform/storage/worker/mounts/task-storage.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { type AssignmentSet, applyAssignments } from "../../../src/worker/agent/assignment-set.ts";
import { Reporter } from "../../../src/worker/agent/reporter.ts";
import {
  type ContainerTaskDeps,
  ContainerTasks,
} from "../../../src/worker/executor/container-task.ts";
import { Executor } from "../../../src/worker/executor/executor.ts";
import { planResumption } from "../../../src/worker/executor/resume-task.ts";
import { Volumes } from "../../../src/worker/volumes/volumes.ts";
import { hostFolder } from "../../support/data-scenarios/host-folders.ts";
import { CopiedBackups, type FolderRepository } from "./backups.ts";
import { imageInventory, imageParts, type SimRegistry } from "./images.ts";
import { SimMoves } from "./moves.ts";
import type { SimRuntime } from "./runtime.ts";

const codec = messageCodec<AssignmentsMessageInput, AssignmentsMessage>("AssignmentsMessage");
const heartbeatMs = 4_000;

/** What outlasts a daemon. */
export interface SimHost {
  readonly description: NodeDescription;
  /** Its disk is the subfolder "disk". */
  readonly folder: string;
  readonly runtime: SimRuntime;
  readonly statuses: Map<string, TaskStatus>;
  assignments: AssignmentSet;
}

export interface DaemonDeps {
  /** Its timers end with the daemon. */
  readonly clock: Clock;
  readonly random: Random;
  readonly dispatcher: () => Dispatcher | undefined;
  readonly registry: SimRegistry;
  readonly repository: FolderRepository;
  readonly agentOf: (nodeId: string) => VolumeAgent | undefined;
}

/** One process of a worker, with the product's executor, volumes and project files on real folders. */
export class SimDaemon {
  readonly agent: VolumeAgent;
  readonly #host: SimHost;
  readonly #world: DaemonDeps;
  readonly #volumes: Volumes;
  readonly #executor: Executor;
  readonly #reporter: Reporter;
  #session = new AbortController();
  #describeAgain = () => {};

  constructor(host: SimHost, world: DaemonDeps) {
    const { folder, runtime, description } = host;
    const common = { clock: world.clock, log: silentLogger };
    this.#host = host;
    this.#world = world;
    runtime.setDaemon(world.clock);
    const volumes = new Volumes(
      { root: join(folder, "disk/volumes"), execRoot: join(folder, "exec") },
      { ...common, users: () => runtime.volumeUsers(), onVolume() {} },
    );
    this.#volumes = volumes;
    this.agent = new VolumeAgent({
      ...common,
      volumes,
      refreshDescription: () => this.#describeAgain(),
    });
    this.#reporter = new Reporter(common);
    const networking = {
      async attach() {},
      async detach() {},
      async drain() {},
      portStatus: () => null,
      gatewayIps: [],
    };
    const fakes = {
      runtime,
      networking,
      ...imageParts(folder, world.registry),
    } as unknown as ContainerTaskDeps & Parameters<typeof createTaskStorage>[0];
    const deps = { ...fakes, ...common, assignments: () => host.assignments };
    const tasks = () => this.#executor.states();
    const controller = new ContainerTasks({
      ...deps,
      storage: createTaskStorage({
        ...deps,
        volumes,
        agent: this.agent,
        stateDir: folder,
        tasks,
        expectRestart: (id) => this.#executor.expectRestart(id),
      }),
      nodeId: description.hostname,
      describe: () => description,
      onContainer() {},
      onWait: (...wait) => this.#executor.setWaitReason(...wait),
    });
    this.#executor = new Executor({
      ...common,
      controller,
      onStatus: (id, status) => {
        host.statuses.set(id, status);
        this.#reporter.report(id, status, host.assignments.task.get(id));
      },
      onRemoved: (id) => host.statuses.delete(id),
    });
  }

  /** Never resolves. */
  async run(): Promise<void> {
    const { clock, agentOf, repository } = this.#world;
    await this.#volumes.sweep();
    await this.#adoptTasks();
    await this.agent.start([
      new SimMoves(this.agent, agentOf, clock, repository.folder),
      new CopiedBackups(this.agent, repository, clock),
    ]);
    for (;;) {
      this.#session = new AbortController();
      await this.#serve(this.#session).catch(() => {}); // Without a leader, it tries again.
      this.disconnect();
      await sleep(clock, 300);
    }
  }

  disconnect(): void {
    this.#session.abort();
    this.#reporter.disconnected();
  }

  async #adoptTasks(): Promise<void> {
    const { assignments, statuses, runtime } = this.#host;
    this.#host.assignments = { ...assignments, isComplete: false };
    for (const task of assignments.task.values()) {
      const status = must(statuses.get(task.id) ?? task.status, "a status");
      this.#executor.assign(task, planResumption(status, runtime.find(containerIdOf(task.id))));
    }
    const known = [...assignments.task.keys()].map(containerIdOf);
    for (const { id } of runtime.list().filter(({ id }) => !known.includes(id))) {
      await runtime.remove(id);
      await this.#volumes.release(id);
    }
  }

  async #serve(session: AbortController): Promise<void> {
    const { signal } = session;
    const { clock, random } = this.#world;
    const dispatcher = must(this.#world.dispatcher(), "a leader");
    const name = this.#host.description.hostname;
    const travel = () => sleep(clock, randomInteger(random, 1, 30), signal);
    const end = () => session.abort();
    const id = await new Promise<string>((resolve, reject) => {
      const hello = { description: this.#describe(), address: name };
      dispatcher
        .session(
          name,
          hello,
          async ({ sessionId = "", pathQuestion }) => {
            const { paths = [], round = "" } = pathQuestion ?? {};
            this.agent.hostPaths.follow(this.#localized({ paths, round }));
            resolve(sessionId);
          },
          signal,
        )
        .then(reject, reject)
        .finally(end);
    });
    const take = async (message: AssignmentsMessageInput) => {
      await travel();
      this.#assign(this.#localized(codec.decode(codec.encode(message))));
      dispatcher.acknowledge(name, id, message.resultsIn ?? "");
    };
    dispatcher.assignments(name, { sessionId: id }, take, signal).then(end, end);
    this.#describeAgain = () =>
      void travel()
        .then(() => dispatcher.updateDescription(name, id, this.#describe()))
        .catch(end);
    this.#describeAgain();
    this.#reporter.connected(async (updates) => {
      await travel();
      await dispatcher.updateTaskStatus(name, id, updates as TaskStatusUpdate[]);
    }, this.#executor.confirmedStatuses());
    for (;;) {
      dispatcher.heartbeat(name, id);
      await sleep(clock, heartbeatMs, signal);
    }
  }

  #assign(message: AssignmentsMessage): void {
    const { set, deltas } = applyAssignments(this.#host.assignments, message);
    this.#host.assignments = set;
    if (set.isComplete) this.agent.follow([...set.volume.values()]);
    for (const { id } of deltas.filter(({ kind }) => kind === "task")) {
      const task = set.task.get(id);
      if (task === undefined) void this.#executor.withdraw(id);
      else this.#executor.assign(task);
    }
  }

  #describe(): NodeDescription {
    const { description, folder } = this.#host;
    const volumes = withPrefix(
      this.agent.inventory(),
      join(folder, "disk", hostFolder),
      hostFolder,
    );
    return { ...description, images: imageInventory, volumes };
  }

  // All hosts share this process, so each gets its own paths in place of those that the leader knows.
  #localized<T>(value: T): T {
    return withPrefix(value, hostFolder, join(this.#host.folder, "disk", hostFolder));
  }
}

function withPrefix<T>(value: T, from: string, to: string): T {
  if (typeof value === "string")
    return (value.startsWith(from) ? value.replace(from, to) : value) as T;
  if (Array.isArray(value)) return value.map((item) => withPrefix(item, from, to)) as T;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const changed = { ...value };
  for (const key in changed) changed[key] = withPrefix(changed[key], from, to);
  return changed;
}
