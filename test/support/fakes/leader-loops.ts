import { nodeFaultMessage } from "../../../src/api/syntax/node-fault-message.ts";
import { must } from "../../../src/base/assert.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import { startAllocator } from "../../../src/manager/allocator/allocator-loop.ts";
import { applyPreflightStatus } from "../../../src/manager/dispatcher/preflight-index.ts";
import { nextStatus } from "../../../src/manager/dispatcher/status-intake.ts";
import { startOrchestration } from "../../../src/manager/orchestrator/orchestration.ts";
import { withUpdatedSpec } from "../../../src/manager/orchestrator/revisions/replace-spec.ts";
import { rolloutStateOf } from "../../../src/manager/orchestrator/rollout-state.ts";
import {
  hasEnded,
  isUnassigned,
  observedState,
  shouldRun,
} from "../../../src/manager/orchestrator/task-queries.ts";
import { withReason } from "../../../src/model/reasons.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { updateGates } from "../../../src/platform/wiring/manager/update-gates.ts";
import { SchedulerLoop } from "../../../src/scheduler/scheduler-loop.ts";
import { seededRandom } from "../seeded-random.ts";
import { aCluster, aNode, aService, aServiceSpec } from "./builders.ts";
import { createMemoryStore } from "./memory-proposer.ts";

/** The real orchestrator, allocator and scheduler on a store in memory. Each node has 4 CPUs and two named GPUs. */
export class LeaderLoops {
  readonly memory = createMemoryStore();
  /** What the tasks of an image do instead of running. One that hangs is never prepared. */
  readonly behaviours = new Map<string, "fails" | "is-refused" | "hangs">();
  /** The nodes that reject each new task for a fault of their own. */
  readonly faultyNodes = new Set<string>();
  #loops: { stop(): Promise<void> }[] = [];

  constructor(nodeCount: number) {
    this.memory.seed("cluster", aCluster());
    const generic = ["a", "b"].map((value) => ({ named: { kind: "gpu", value } }));
    for (let n = 1; n <= nodeCount; n += 1) {
      this.memory.seed(
        "node",
        aNode({ id: `node${n}`, description: { resources: { nanoCpus: 4e9, generic } } }),
      );
    }
    this.start();
  }

  /** The tasks that have not ended. */
  get tasks(): Task[] {
    return [...this.memory.store.view().all("task")].filter((task) => !hasEnded(task));
  }

  start(): void {
    const { store, clock } = this.memory;
    const deps = { store, clock, random: seededRandom(store.view().index), log: silentLogger };
    const scheduler = new SchedulerLoop(deps);
    scheduler.start();
    this.#loops = [
      startOrchestration({ ...deps, updateGates: updateGates() }),
      startAllocator(deps),
      scheduler,
    ];
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
  }

  /** Creates or updates a service, and lets the loops react. */
  async deploy(id: string, given: ServiceSpecInput): Promise<void> {
    const spec = aServiceSpec({ ...given, annotations: { name: id } });
    await this.memory.store.update((tx) => {
      const old = tx.get("service", id);
      if (old === undefined) tx.create("service", aService({ id, spec, specVersion: null }));
      else {
        const nowMs = this.memory.clock.now();
        tx.update("service", withUpdatedSpec(old, spec, rolloutStateOf(tx, old, nowMs), { nowMs }));
      }
    });
    await this.memory.clock.run(200);
  }

  /** Starts and stops tasks as their nodes would, one at a time, until all are as desired. */
  async settle(beforeStep: () => void = () => {}): Promise<void> {
    const { store, clock } = this.memory;
    for (let step = 0; step < 200; step += 1) {
      await clock.run(200);
      beforeStep();
      const changed = this.tasks.flatMap((task) => this.#step(task) ?? []).at(-1);
      if (changed === undefined) return;
      await store.update((tx) => tx.update("task", changed));
    }
    throw new Error("the tasks do not come to rest");
  }

  /** The task after the next report of a node. */
  #step(task: Task): Task | undefined {
    const nowMs = this.memory.clock.now();
    const behaviour = this.behaviours.get(task.spec?.container?.image ?? "");
    const prepared = behaviour === "is-refused" ? "REJECTED" : "READY";
    const report = (state: TaskState) => ({
      ...must(task.status, "the status"),
      state,
      timestamp: toTimestamp(nowMs),
    });
    const writer = { managerId: "", nowMs };
    if (behaviour === "hangs" && shouldRun(task)) return undefined;
    if (isUnassigned(task)) {
      const { id: trialId = "", nodeId = "" } = task.trial ?? {};
      return applyPreflightStatus(task, { trialId, nodeId, status: report(prepared) }, writer);
    }
    if (this.faultyNodes.has(task.nodeId) && observedState(task) === "ASSIGNED") {
      const fault = withReason(
        { ...report("REJECTED"), message: nodeFaultMessage },
        { kind: "node-fault" },
      );
      return { ...task, status: nextStatus(task, task.nodeId, fault, writer) ?? null };
    }
    let state: TaskState = "SHUTDOWN";
    if (shouldRun(task)) {
      if (observedState(task) === "ASSIGNED") state = prepared;
      else if (task.desiredState === "READY") state = "READY";
      else state = behaviour === "fails" ? "FAILED" : "RUNNING";
    }
    if (state === observedState(task)) return undefined;
    return { ...task, status: nextStatus(task, task.nodeId, report(state), writer) ?? null };
  }
}
