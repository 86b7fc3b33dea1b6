import { type Clock, sleep } from "../../../src/base/clock.ts";
import type { AssignmentsMessage } from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { NodeDescription } from "../../../src/gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../../src/gen/skep/SessionMessage.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import type { WitnessOrder } from "../../../src/gen/skep/WitnessOrder.ts";
import type { Dispatcher } from "../../../src/manager/dispatcher/dispatcher.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import type { NodeLeases } from "../../../src/platform/backups/worker/leases/node-leases.ts";
import { describeCopy } from "../../../src/platform/storage/worker/commands/inventory.ts";
import { workerNode } from "../cluster/agent.ts";
import { callMs, SimStreams } from "../cluster/streams.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import { DataJobs } from "./data-jobs.ts";
import { openLeases, probe } from "./leases.ts";
import type { Machine } from "./machine.ts";
import type { Manager, ManagerWorld } from "./manager.ts";
import { Tasks } from "./tasks.ts";

interface Session {
  readonly manager: Manager;
  readonly dispatcher: Dispatcher;
  readonly over: AbortController;
  /** "" until the leader has answered. */
  id: string;
  /** What the leader has been told. */
  described: string;
  readonly states: Map<string, TaskState>;
  readonly orderIds: Set<string>;
}

const stepMs = 500;

/** One run of a daemon's worker: it keeps a session with the leader, and connects the leases to the tasks. */
export class Agent {
  readonly process: SimProcess;
  readonly #host: Machine;
  readonly #world: ManagerWorld;
  readonly #clock: Clock;
  readonly #streams: SimStreams;
  readonly #leases: NodeLeases;
  readonly #tasks: Tasks;
  readonly #jobs: DataJobs;
  readonly #description: NodeDescription;
  #session: Session | undefined;
  #isWorking = false;

  constructor(host: Machine, world: ManagerWorld) {
    const process = host.newProcess();
    const clock = host.clockOf(process);
    this.process = process;
    this.#host = host;
    this.#world = world;
    this.#clock = clock;
    this.#streams = new SimStreams(world);
    this.#leases = openLeases(host, world, {
      process,
      clock,
      commands: () => this.#tasks.commands,
      activeCopyIdOf: (name) => this.#tasks.activeCopy(name)?.id,
      fence: (name, step) => this.#tasks.fence(name, step),
      pause: (leases, signal) => this.#tasks.pause(leases, signal),
    });
    this.#tasks = new Tasks(host, world, this.#leases);
    this.#jobs = new DataJobs(host, world, clock);
    const { description } = workerNode(host.name);
    const bootId = `boot${host.boot}`;
    this.#description = { ...(description as NodeDescription), dataPathAddress: host.ip, bootId };
    void this.#run();
  }

  /** The manager with which it has a session. */
  get manager(): Manager | undefined {
    const session = this.#session;
    return session?.id && !session.over.signal.aborted ? session.manager : undefined;
  }

  end(): void {
    this.process.isAlive = false;
    for (const server of this.#host.servers) server.pausedBy = undefined;
    this.#session?.over.abort();
    this.#streams.sweep();
  }

  async #run(): Promise<void> {
    const [host, world, clock] = [this.#host, this.#world, this.#clock];
    await this.#leases.load();
    await sleep(clock, world.between(0, 3_000)); // It adopts the stored tasks.
    if (host.copies.size > 0) void this.#work();
    for (;;) {
      await sleep(clock, world.between(200, 1_000));
      const leaders = world.hosts.filter(
        ({ name, manager }) =>
          manager?.leadership.isLeading && world.network.connects(host.name, name),
      );
      const { manager } = world.pick(leaders) ?? {};
      const dispatcher = manager?.leadership.dispatcher;
      if (manager === undefined || dispatcher === undefined) continue;
      const over = new AbortController();
      const told = { id: "", described: "", states: new Map(), orderIds: new Set<string>() };
      this.#session = { manager, dispatcher, over, ...told };
      await this.#serve(this.#session).catch(() => {});
      over.abort();
      this.#leases.useSession(undefined);
    }
  }

  async #serve(session: Session): Promise<void> {
    const { manager, dispatcher, over } = session;
    const { name, ip } = this.#host;
    const request = { description: this.#describe(), address: ip };
    session.described = JSON.stringify(request.description.volumes);
    this.#streams.open(
      this.process,
      manager.process,
      over,
      (write, signal) => dispatcher.session(name, request, write, signal),
      (message) => this.#takeMessage(session, message as Partial<SessionMessage>),
    );
    await sleep(this.#clock, callMs, over.signal);
    while (session.id !== "") {
      const beat = { clockMs: this.#clock.now() };
      const periodMs = await this.#call(session, async () =>
        dispatcher.heartbeat(name, session.id, beat),
      );
      await sleep(this.#clock, periodMs, over.signal);
    }
  }

  #takeMessage(session: Session, { sessionId = "", orders = [] }: Partial<SessionMessage>): void {
    const { manager, dispatcher, over } = session;
    if (session.id === "") {
      session.id = sessionId;
      const request = { sessionId };
      this.#streams.open(
        this.process,
        manager.process,
        over,
        (write, signal) => dispatcher.assignments(this.#host.name, request, write, signal),
        (message) => this.#takeAssignments(session, message as AssignmentsMessage),
      );
      this.#leases.useSession({ address: manager.process.name, id: sessionId });
    }
    for (const { witness } of orders)
      if (witness && !session.orderIds.has(witness.id)) void this.#witness(session, witness);
  }

  async #witness(session: Session, { id, hosts }: WitnessOrder): Promise<void> {
    const [host, world] = [this.#host, this.#world];
    session.orderIds.add(id);
    const clockMs = this.#clock.now();
    const isBlind = world.mistake === "no witnesses" && session.manager.process.name !== host.name;
    const found = await Promise.all(
      hosts.map(async ({ nodeId, addresses: [address = ""] }) =>
        (await probe(host, world.host(address), world, this.#clock)) && !isBlind ? [nodeId] : [],
      ),
    );
    const witness = { answeringNodeIds: found.flat(), clockMs };
    const report = { orderId: id, isAtWork: false, kind: "witness", witness } as const;
    world.network.carry(host.name, session.manager.process, "report", () =>
      session.dispatcher.report(host.name, report),
    );
  }

  #takeAssignments(session: Session, { type, changes, resultsIn }: AssignmentsMessage): void {
    const { name, tasks } = this.#host;
    const isComplete = type === "COMPLETE_SET";
    const before = isComplete ? [] : (this.#tasks.commands ?? []);
    const commands = new Map<string, VolumeOrder>(before.map((command) => [command.id, command]));
    if (isComplete) for (const local of tasks.values()) local.isWithdrawn = true;
    for (const { action, assignment } of changes) {
      const { task, volume } = assignment ?? {};
      const isWithdrawn = action === "ASSIGNMENT_REMOVE";
      if (volume && isWithdrawn) commands.delete(volume.id);
      else if (volume) commands.set(volume.id, volume);
      const local = task && tasks.get(task.id);
      if (local) Object.assign(local, isWithdrawn ? { isWithdrawn } : { task, isWithdrawn });
      else if (task && !isWithdrawn)
        tasks.set(task.id, { task, state: task.status?.state ?? "ASSIGNED" });
    }
    this.#tasks.commands = [...commands.values()];
    this.#jobs.follow(this.#tasks.commands);
    if (isComplete || changes.some(({ assignment }) => assignment?.volume))
      this.#leases.renewSoon();
    if (tasks.size + this.#host.copies.size > 0) void this.#work();
    this.#call(session, async () =>
      session.dispatcher.acknowledge(name, session.id, resultsIn),
    ).catch(() => {});
  }

  // Only a node with tasks or copies runs these loops, which saves half of all events.
  async #work(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    this.#leases.start();
    let isReporting = false;
    for (;;) {
      await sleep(this.#clock, this.#world.between(stepMs / 2, stepMs));
      const session = this.manager && this.#session;
      this.#tasks.step(session !== undefined);
      if (session === undefined || isReporting) continue;
      isReporting = true;
      void this.#report(session)
        .catch(() => session.over.abort())
        .finally(() => {
          isReporting = false;
        });
    }
  }

  async #report(session: Session): Promise<void> {
    const { name, tasks } = this.#host;
    const { dispatcher, id, states } = session;
    for (const { task, state, isFenced } of [...tasks.values()]) {
      if (state === "ASSIGNED" || states.get(task.id) === state) continue;
      const status: TaskStatus = {
        ...(task.status as TaskStatus),
        ...{ state, timestamp: toTimestamp(this.#clock.now()) },
        ...(isFenced && state === "SHUTDOWN" && { reason: fencedReason }),
      };
      await this.#call(session, () =>
        dispatcher.updateTaskStatus(name, id, [{ taskId: task.id, status }]),
      );
      states.set(task.id, state);
    }
    const description = this.#describe();
    const described = JSON.stringify(description.volumes);
    if (described === session.described) return;
    await this.#call(session, () => dispatcher.updateDescription(name, id, description));
    session.described = described;
  }

  #describe(): NodeDescription {
    const { copies, removedCopyIds, ip } = this.#host;
    const more = { dataPath: "", labels: {}, isEmpty: false, sinceMs: 0 };
    const volumes = {
      copies: [...copies].map((copy) => describeCopy({ ...copy, ...more }, 4096, [])),
      removedCopyIds: [...removedCopyIds],
      ...{ freeBytes: 1e10, address: `${ip}:2378`, missingPrograms: [] },
      transfers: [...this.#jobs.downloads.values()],
      backups: [...this.#jobs.backups.values()].flat(),
    };
    return { ...this.#description, volumes };
  }

  #call<T>({ manager }: Session, handle: () => Promise<T>): Promise<T> {
    return this.#world.network.call(this.process, manager.process, callMs, handle);
  }
}

const fencedReason = { kind: "fenced" } as NonNullable<TaskStatus["reason"]>;
