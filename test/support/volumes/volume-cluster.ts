import { must } from "../../../src/base/assert.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { Node } from "../../../src/gen/skep/Node.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { VolumeCopy } from "../../../src/gen/skep/VolumeCopy.ts";
import type { VolumeInventory } from "../../../src/gen/skep/VolumeInventory.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { startAllocator } from "../../../src/manager/allocator/allocator-loop.ts";
import { withRequestDefaults } from "../../../src/manager/control/local-control.ts";
import { startOrchestration } from "../../../src/manager/orchestrator/orchestration.ts";
import {
  hasEnded,
  isUnassigned,
  observedState,
  shouldRun,
} from "../../../src/manager/orchestrator/task-queries.ts";
import { featureNames } from "../../../src/model/features/features.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { activeCopyOn, inventoryOf, isDown } from "../../../src/model/volumes/copies.ts";
import { namedVolumesOf } from "../../../src/model/volumes/task-volumes.ts";
import { pendingRestores } from "../../../src/platform/backups/manager/auto-restore/outlook.ts";
import { volumeReconciler } from "../../../src/platform/storage/manager/volumes/volume-reconciler.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import { releaseWrites } from "../../../src/platform/wiring/manager/control/release-writes.ts";
import { updateGates } from "../../../src/platform/wiring/manager/update-gates.ts";
import { volumeCommandFor } from "../../../src/platform/wiring/manager/volume-commands.ts";
import { reserveRoom } from "../../../src/scheduler/reservations/reserve-room.ts";
import { SchedulerLoop } from "../../../src/scheduler/scheduler-loop.ts";
import { ReconcileLoop } from "../../../src/store/reconcile-loop.ts";
import { aCluster, aNode, aServiceSpec } from "../fakes/builders.ts";
import { createMemoryStore } from "../fakes/memory-proposer.ts";
import { seededRandom } from "../seeded-random.ts";

/**
 * The leader's real loops and control methods on a store in memory, with nodes n1, n2 and n3 that do at once what they
 * are told. A copy's size stands for its content: each new volume gets another one, and a move carries it over.
 */
export class VolumeCluster {
  readonly memory = createMemoryStore();
  readonly #random = seededRandom(1);
  readonly control = withRequestDefaults(
    createControl({ ...this.memory, random: this.#random, readBarrier: async () => {} }),
  );
  /** What the target of a transfer reports. */
  transfers: "done" | "stalled" | "failing" = "done";
  /** Whether tasks stop when they are asked to. */
  stopsTasks = true;
  #loops: { stop(): Promise<void> }[] = [];
  #copies = 0;

  constructor() {
    this.memory.seed("cluster", aCluster());
    for (const id of ["n1", "n2", "n3"]) this.addNode(id);
  }

  get view() {
    return this.memory.store.view();
  }

  /** Starts the loops of the leader. */
  start(): this {
    const deps = { ...this.memory, random: this.#random, log: silentLogger };
    const reserve = reserveRoom(deps, pendingRestores);
    const loops = [
      new SchedulerLoop({ ...deps, reserve }),
      new ReconcileLoop(volumeReconciler, deps),
    ];
    for (const loop of loops) loop.start();
    this.#loops = [
      startOrchestration({ ...deps, updateGates: updateGates() }),
      startAllocator(deps),
      ...loops,
    ];
    return this;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
  }

  addNode(id: string, copies: readonly VolumeCopy[] = []): void {
    const volumes = { copies: [...copies], freeBytes: 1e12, address: `${id}:7947` };
    const resources = { nanoCpus: 4e9 };
    const description = { hostname: id, resources, features: [...featureNames], volumes };
    this.memory.seed("node", aNode({ id, description }));
  }

  /** Creates or updates a service, lets everything come to rest, and returns the warnings. */
  async deploy(name: string, given: ServiceSpecInput): Promise<string[]> {
    const spec = aServiceSpec({ ...given, annotations: { ...given.annotations, name } });
    const old = this.view.byName("service", name);
    const request = { spec, rollback: false, registryAuthFrom: "" };
    const { warnings } = await (old === undefined
      ? this.control.createService({ spec })
      : this.control.updateService({
          ...request,
          serviceId: old.id,
          version: old.meta?.version ?? null,
        }));
    await this.settle();
    return warnings;
  }

  /** Like `deploy`, but writes the service as the step of a release does. */
  async release(name: string, given: ServiceSpecInput): Promise<string[]> {
    const spec = aServiceSpec({ ...given, annotations: { ...given.annotations, name } });
    const [writes, nowMs] = [releaseWrites(), this.memory.clock.now()];
    const warnings = await this.memory.store.update((tx) => {
      const old = tx.byName("service", name);
      return old === undefined
        ? writes.createService(tx, `id-of-${name}`, spec, nowMs)
        : writes.updateService(tx, old, spec, nowMs);
    });
    await this.settle();
    return warnings;
  }

  async changeNode(id: string, change: (node: Node) => Node): Promise<void> {
    await this.memory.store.update((tx) => tx.update("node", change(must(tx.get("node", id), id))));
  }

  async changeInventory(
    id: string,
    change: (inventory: VolumeInventory) => Partial<VolumeInventory>,
  ): Promise<void> {
    await this.changeNode(id, (node) => {
      const volumes = must(inventoryOf(node), "the inventory");
      const description = must(node.description, "the description");
      return {
        ...node,
        description: { ...description, volumes: { ...volumes, ...change(volumes) } },
      };
    });
  }

  /** Puts a volume on a node, as `volume create` and a container would. */
  async addCopy(id: string, name: string, given: Partial<VolumeCopy> = {}): Promise<void> {
    const copy = { ...this.#newCopy(name), ...given };
    await this.changeInventory(id, ({ copies }) => ({ copies: [...copies, copy] }));
  }

  /** The running tasks of a service by slot, each as "NODE:CONTENT" with the content of each volume. */
  running(name: string): string[] {
    return this.tasksOf(name)
      .filter((task) => shouldRun(task) && observedState(task) === "RUNNING")
      .sort((a, b) => a.slot - b.slot)
      .map((task) => {
        const node = this.view.get("node", task.nodeId);
        const contents = namedVolumesOf(task).map(
          (volume) => activeCopyOn(node, volume.name)?.sizeBytes,
        );
        return [task.nodeId, ...contents].join(":");
      });
  }

  tasksOf(name: string): Task[] {
    return [...this.view.tasksOfService(this.view.byName("service", name)?.id ?? "")];
  }

  /** The error texts of the service's wanted tasks, as `service ps` shows them. */
  async errors(name: string): Promise<string> {
    const { tasks } = await this.control.listTasks({ filters: null });
    const wanted = tasks.filter(
      (task) => task.serviceAnnotations?.name === name && shouldRun(task),
    );
    return wanted.flatMap(({ status }) => status?.err || []).join("\n");
  }

  /** Lets `ms` pass, in which the nodes carry out their tasks and orders. */
  async settle(ms = 8_000): Promise<void> {
    for (let passed = 0; passed < ms; passed += 200) {
      await this.memory.clock.run(200);
      for (const node of [...this.view.all("node")]) {
        if (!isDown(node)) await this.#work(node.id);
      }
    }
  }

  async #work(nodeId: string): Promise<void> {
    const orders = [...this.view.all("volume")].flatMap(
      ({ id }) => volumeCommandFor(this.view, id, nodeId) ?? [],
    );
    const before = must(inventoryOf(this.view.get("node", nodeId)), "the inventory");
    const after = orders.reduce((state, order) => this.#follow(state, order), {
      ...before,
      transfers: [],
    } as VolumeInventory);
    if (JSON.stringify(after) !== JSON.stringify(before))
      await this.changeInventory(nodeId, () => after);
    for (const { id } of this.view.tasksOfNode(nodeId)) {
      const task = this.view.get("task", id);
      if (task !== undefined && !hasEnded(task) && !isUnassigned(task)) await this.#run(task);
    }
  }

  async #run(task: Task): Promise<void> {
    const wanted: TaskState = task.desiredState === "READY" ? "READY" : "RUNNING";
    const state = shouldRun(task) ? wanted : this.stopsTasks ? "SHUTDOWN" : observedState(task);
    if (state === observedState(task)) return;
    const now = toTimestamp(this.memory.clock.now());
    await this.memory.store.update((tx) => {
      const current = tx.get("task", task.id);
      if (!current?.status) return;
      const runningAt = state === "RUNNING" ? now : current.status.runningAt;
      tx.update("task", {
        ...current,
        status: { ...current.status, state, timestamp: now, runningAt },
      });
    });
    for (const { name } of state === "SHUTDOWN" ? [] : namedVolumesOf(task)) {
      if (!activeCopyOn(this.view.get("node", task.nodeId), name))
        await this.addCopy(task.nodeId, name);
    }
  }

  #follow(inventory: VolumeInventory, order: VolumeOrder): VolumeInventory {
    const { name, home, receive, setAsideCopyIds, discardCopyIds } = order;
    const stateOf = ({ id, state }: VolumeCopy): VolumeCopy["state"] => {
      if (home?.activate) return id === home.copyId ? "COPY_ACTIVE" : "COPY_ASIDE";
      return setAsideCopyIds.includes(id) ? "COPY_ASIDE" : state;
    };
    const copies = inventory.copies
      .filter(({ id }) => !discardCopyIds.includes(id))
      .map((copy) => (copy.name === name ? { ...copy, state: stateOf(copy) } : copy));
    if (receive === null) return { ...inventory, copies };
    const { transferId, copyId, stage, fromNodeId } = receive;
    const sizeBytes = activeCopyOn(this.view.get("node", fromNodeId), name)?.sizeBytes ?? 0;
    if (!copies.some(({ id }) => id === copyId)) {
      copies.push({ ...blankCopy, id: copyId, name, sizeBytes, state: "COPY_ASIDE" });
    }
    const report = {
      transferId,
      copyId,
      stage,
      isDone: this.transfers === "done",
      copiedBytes: 0,
      totalBytes: sizeBytes,
      failure: this.transfers === "failing" ? "the disk is full" : "",
    };
    return { ...inventory, copies, transfers: [...inventory.transfers, report] };
  }

  #newCopy(name: string): VolumeCopy {
    this.#copies += 1;
    return { ...blankCopy, id: `copy${this.#copies}`, name, sizeBytes: this.#copies };
  }
}

const blankCopy: VolumeCopy = {
  id: "",
  name: "",
  state: "COPY_ACTIVE",
  sizeBytes: 0,
  isEmpty: false,
  labels: {},
  containers: [],
  since: null,
};

export interface VolumeServiceOptions {
  readonly volumes?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly replicas?: number;
  readonly constraints?: readonly string[];
  readonly image?: string;
  readonly more?: ServiceSpecInput;
}

/** A service that mounts named volumes: by default one replica with the volume `data`. */
export function withVolumes(options: VolumeServiceOptions = {}): ServiceSpecInput {
  const {
    volumes = ["data"],
    labels = {},
    replicas = 1,
    constraints = [],
    image = "db:1",
  } = options;
  const mounts = volumes.map(
    (source, at) => ({ type: "VOLUME", source, target: `/v${at}`, volume: { labels } }) as const,
  );
  const task = { container: { image, mounts }, placement: { constraints: [...constraints] } };
  return { replicated: { replicas }, ...options.more, task: { ...task, ...options.more?.task } };
}

export function withState(state: "DOWN" | "READY_NODE"): (node: Node) => Node {
  return (node) => ({ ...node, status: { state, message: "", addr: "" } });
}

export function withSpec(spec: Partial<NonNullable<Node["spec"]>>): (node: Node) => Node {
  return (node) => ({ ...node, spec: { ...must(node.spec, "the spec"), ...spec } });
}
