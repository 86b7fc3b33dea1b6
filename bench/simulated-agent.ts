import { sleep, systemClock } from "../src/base/clock.ts";
import { silentLogger } from "../src/base/log.ts";
import { systemRandom } from "../src/base/random.ts";
import type { NodeDescription, NodeDescriptionInput } from "../src/gen/skep/NodeDescription.ts";
import type { Task } from "../src/gen/skep/Task.ts";
import type { TaskState } from "../src/gen/skep/TaskState.ts";
import type { TaskStatus } from "../src/gen/skep/TaskStatus.ts";
import { isTerminal, taskStateOrder } from "../src/model/task-state.ts";
import { toTimestamp } from "../src/model/time.ts";
import { UsageMeter } from "../src/platform/monitoring/worker/metrics/usage-meter.ts";
import { ChannelPool } from "../src/rpc/channel-pool.ts";
import type { TlsIdentity } from "../src/rpc/credentials.ts";
import { messageCodec } from "../src/rpc/load-proto.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "../src/worker/agent/assignment-set.ts";
import { DispatcherClient } from "../src/worker/agent/dispatcher-client.ts";
import { Reporter } from "../src/worker/agent/reporter.ts";
import { fixedIdentity } from "../test/support/fakes/fixed-identity.ts";
import { madeUpCounters } from "./metrics/made-up-counters.ts";

/** Simulated time to start or stop a container, in milliseconds. */
const containerMs = 200;
const deps = { clock: systemClock, random: systemRandom, log: silentLogger };

/**
 * A worker node without containers. It uses the real agent's connection, session, heartbeats, assignments and reports.
 * Its tasks only change their state, and their counters are made up.
 */
export class SimulatedAgent {
  sendsMetrics = true;
  /** Called once for each task that is measured. */
  makeCounters = madeUpCounters;
  readonly #client: DispatcherClient;
  readonly #channels: ChannelPool;
  readonly #reporter = new Reporter(deps);
  readonly #statuses = new Map<string, TaskStatus>();
  #logs = new AbortController();
  #set: AssignmentSet = emptyAssignmentSet;
  #managers: readonly string[];
  #sessions = 0;
  #isConnected = false;

  constructor(identity: TlsIdentity, manager: string, hostname: string) {
    this.#managers = [manager];
    this.#channels = new ChannelPool({ identity: fixedIdentity(identity), log: silentLogger });
    const description = descriptionOf(hostname);
    this.#client = new DispatcherClient({
      ...deps,
      channels: this.#channels,
      managers: () => this.#managers,
      describe: () => description,
      meter: new UsageMeter({
        statuses: () => (this.sendsMetrics ? this.#statuses : []),
        readerOf: () => this.makeCounters(),
        clock: systemClock,
      }),
      listener: {
        connected: (address, send) => {
          this.#sessions += 1;
          this.#isConnected = true;
          this.#reporter.connected(send, this.#statuses);
          this.#logs = new AbortController();
          void this.#listenForLogs(address, this.#logs.signal);
        },
        disconnected: () => {
          this.#isConnected = false;
          this.#reporter.disconnected();
          this.#logs.abort();
        },
        refused: () => {},
        message: ({ managers }) => {
          const addresses = managers.flatMap(({ peer }) => peer?.address ?? []);
          if (addresses.length > 0) this.#managers = addresses;
        },
        assignments: async (message) => {
          const { set } = applyAssignments(this.#set, message);
          this.#set = set;
          for (const task of set.task.values()) this.#drive(task);
          for (const id of [...this.#statuses.keys()]) {
            if (!set.task.has(id)) this.#statuses.delete(id);
          }
        },
      },
    });
  }

  /** Number of sessions since the start. */
  get sessions(): number {
    return this.#sessions;
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  start(): void {
    this.#client.start();
  }

  /** Stops without notice, like a host after a power failure. */
  async vanish(): Promise<void> {
    this.#channels.stop();
    await this.#client.stop();
  }

  /** Keeps the stream of log subscriptions open, as every worker does. There are no subscriptions here. */
  async #listenForLogs(address: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const asked = this.#channels.serverStream(
          address,
          "LogBroker",
          "ListenSubscriptions",
          {},
          { signal },
        );
        for await (const _ of asked);
      } catch {
        // Opened again below, as a worker does.
      }
      await sleep(systemClock, 500, signal).catch(() => {});
    }
  }

  #drive(task: Task): void {
    const state = this.#statuses.get(task.id)?.state ?? "ASSIGNED";
    if (isTerminal(state)) return;
    const isWanted = taskStateOrder(task.desiredState) <= taskStateOrder("RUNNING");
    const goal: TaskState = isWanted ? task.desiredState : "SHUTDOWN";
    if (taskStateOrder(goal) <= taskStateOrder(state)) return;
    if (state === "ASSIGNED" && isWanted) this.#report(task, "PREPARING");
    systemClock.setTimer(containerMs, () => this.#report(task, goal));
  }

  #report(task: Task, state: TaskState): void {
    const before = this.#statuses.get(task.id)?.state ?? "ASSIGNED";
    if (!this.#set.task.has(task.id) || taskStateOrder(state) <= taskStateOrder(before)) return;
    const status: TaskStatus = {
      state,
      message: state.toLowerCase(),
      err: "",
      timestamp: toTimestamp(systemClock.now()),
      container: null,
      portStatus: null,
      appliedBy: "",
      appliedAt: null,
      runningAt: null,
    };
    this.#statuses.set(task.id, status);
    this.#reporter.report(task.id, status);
  }
}

function descriptionOf(hostname: string): NodeDescription {
  const codec = messageCodec<NodeDescriptionInput, NodeDescription>("NodeDescription");
  const described = codec.encode({
    hostname,
    platform: { architecture: "x86_64", os: "linux" },
    resources: { nanoCpus: 4e9, memoryBytes: 8 * 2 ** 30 },
    engine: { engineVersion: "bench" },
  });
  return codec.decode(described);
}
