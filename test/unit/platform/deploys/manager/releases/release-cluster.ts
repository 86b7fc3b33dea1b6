import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { ClusterError } from "../../../../../../src/base/errors.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { withRequestDefaults } from "../../../../../../src/manager/control/local-control.ts";
import { nextStatus } from "../../../../../../src/manager/dispatcher/status-intake.ts";
import {
  isUnassigned,
  observedState,
  shouldRun,
} from "../../../../../../src/manager/orchestrator/task-queries.ts";
import { isReleaseInProgress, releasesOf } from "../../../../../../src/model/releases.ts";
import { probedRoutes } from "../../../../../../src/model/routes/update-probe.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { stackRemovalReconciler } from "../../../../../../src/platform/deploys/manager/expiry/removal-reconciler.ts";
import { DeployQueue } from "../../../../../../src/platform/deploys/manager/queue/deploy-queue.ts";
import { releaseReconciler } from "../../../../../../src/platform/deploys/manager/releases/release-reconciler.ts";
import { runReconciler } from "../../../../../../src/platform/exec/manager/runs/run-reconciler.ts";
import { versionCollector } from "../../../../../../src/platform/secrets/manager/collector.ts";
import type { RouteResponses } from "../../../../../../src/platform/sites/manager/traffic/route-responses.ts";
import { createControl } from "../../../../../../src/platform/wiring/manager/control/all-methods.ts";
import { removals } from "../../../../../../src/platform/wiring/manager/control/expiries.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import type { ClusterApi } from "../../../../../../src/rest/backend/cluster-api.ts";
import { ReconcileLoop } from "../../../../../../src/store/reconcile-loop.ts";
import { LeaderLoops } from "../../../../../support/fakes/leader-loops.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";

const tickMs = 1_000;

export const named = (name: string, stack = "shop") => ({
  annotations: { name: `${stack}_${name}`, labels: { [stackLabel]: stack } },
});

/**
 * A service of the stack "shop". The tasks of an image with "bad" in its name fail, those with "hangs" never start,
 * and those with "slow" take five seconds to stop.
 */
export function step(
  name: string,
  image: string,
  more: ServiceSpecInput = {},
  after: Record<string, string> = {},
): ReleaseStepInput {
  const mode =
    more.replicatedJob || more.global || more.globalJob ? {} : { replicated: { replicas: 1 } };
  const task = { ...more.task, container: { image, ...more.task?.container } };
  const dependsOn = Object.entries(after).map(([service, condition]) => ({
    service: `shop_${service}`,
    condition,
  }));
  return { spec: { ...named(name), ...mode, ...more, task }, dependsOn };
}

/** The leader's real loops and control methods on a store in memory, with nodes that take one step a second. */
export class ReleaseCluster {
  /** The images of the tasks that have run, in their order. */
  readonly started: string[] = [];
  /** Once it is set, the tasks of bad images keep running. */
  isHealed = false;
  readonly #leader = new LeaderLoops(2);
  readonly memory = this.#leader.memory;
  readonly #deployQueue = new DeployQueue(this.memory);
  readonly control = withRequestDefaults(
    createControl({
      ...this.memory,
      random: seededRandom(7_000_000),
      readBarrier: async () => {},
      leader: () => ({ deployQueue: this.#deployQueue }),
    }),
  ) as unknown as ClusterApi;
  readonly #stopTicks = new Map<string, number>();
  #loops = this.#start();
  #writesLeft = Number.POSITIVE_INFINITY;

  constructor() {
    this.memory.store.subscribe(() => {
      this.#writesLeft -= 1;
      if (this.#writesLeft === 0)
        this.memory.proposer.refusal = new ClusterError("NOT_LEADER", "killed");
    });
  }

  get view() {
    return this.memory.store.view();
  }

  get releases(): Release[] {
    return releasesOf(this.view, "shop");
  }

  /** Whether the kill that `killLeaderAfter` has announced is still to come. */
  get isKillDue(): boolean {
    return this.#writesLeft > 0;
  }

  /** Each service with the image of its spec and those of its running tasks, such as "web web:1 [web:1]". */
  get services(): string[] {
    const services = [...this.view.all("service")].filter(({ pendingDelete }) => !pendingDelete);
    const texts = services.map(({ id, spec }) => {
      const running = this.view
        .tasksOfService(id)
        .filter((task) => observedState(task) === "RUNNING");
      const images = running.map((task) => task.spec?.container?.image);
      return `${spec?.annotations?.name.slice(5)} ${spec?.task?.container?.image} [${images.join(" ")}]`;
    });
    return texts.sort((a, b) => a.localeCompare(b));
  }

  secret(name: string): string | undefined {
    return this.view.byName("secret", `shop_${name}`)?.spec?.data.toString();
  }

  /** After so many entries of the log the leader writes no more, and another one starts from the store alone. */
  killLeaderAfter(writes: number): void {
    this.#writesLeft = writes;
  }

  /** A node that is down reports nothing, and its tasks run on. */
  async setNodeState(id: string, state: "DOWN" | "READY_NODE"): Promise<void> {
    await this.memory.store.update((tx) => {
      const node = must(tx.get("node", id), id);
      tx.update("node", { ...node, status: { ...must(node.status, "the status"), state } });
    });
  }

  request(request: CreateReleaseRequestInput) {
    return this.control.createRelease({
      stack: "shop",
      prune: "released",
      origin: { user: "ann" },
      ...request,
    });
  }

  /** Makes a release, and lets it and all updates end. */
  async deploy(request: CreateReleaseRequestInput): Promise<Release> {
    await this.request(request);
    return await this.finish();
  }

  async finish(): Promise<Release> {
    const isBusy = () =>
      [...this.view.all("release")].some(isReleaseInProgress) ||
      [...this.view.all("service")].some(
        ({ updateStatus, jobStatus }) =>
          !jobStatus && /UPDATING|STARTED/.test(updateStatus?.state ?? ""),
      );
    for (let ticks = 0; isBusy(); ticks += 1) {
      assert.ok(ticks < 200, "the release does not end");
      await this.run(1);
    }
    await this.run(2);
    return must(this.releases[0], "a release");
  }

  async run(ticks: number): Promise<void> {
    const { store, clock, proposer } = this.memory;
    for (let tick = 0; tick < ticks; tick += 1) {
      await clock.run(tickMs);
      if (proposer.refusal !== undefined) {
        await Promise.all([this.#leader.stop(), ...this.#loops.map((loop) => loop.stop())]);
        proposer.refusal = undefined;
        this.#leader.start();
        this.#loops = this.#start();
      }
      await store.update((tx) => {
        for (const task of this.#leader.tasks.flatMap((one) => this.#reported(one) ?? []))
          tx.update("task", task);
      });
    }
  }

  #start(): ReconcileLoop[] {
    const { store, clock } = this.memory;
    const deps = {
      store,
      clock,
      random: seededRandom(1_000_000 + store.view().index),
      log: silentLogger,
    };
    const loops = [
      releaseReconciler(releaseWrites(), this.#answers()),
      versionCollector,
      stackRemovalReconciler(removals),
      runReconciler,
    ].map((reconciler) => new ReconcileLoop(reconciler, deps));
    for (const loop of loops) loop.start();
    return loops;
  }

  /** The image "get:500" answers Skep's GET so. "errors" fails its visitors, "some-errors" most, and "visited" none. */
  #answers(): RouteResponses {
    const imageOf = (id: string) => this.view.get("task", id)?.spec?.container?.image ?? "";
    return {
      probesOf: (id) => {
        const service = this.view.get("service", this.view.get("task", id)?.serviceId ?? "");
        const [, status] = imageOf(id).split("get:");
        if (service === undefined || status === undefined) return [];
        return probedRoutes(service).map(({ host }) => ({
          route: host,
          status: Number(status),
          recoveredAt: undefined,
        }));
      },
      visitorsOf: () => ({ failed: [], served: new Map() }),
      secondsOf: (id) =>
        /errors|visited/.test(imageOf(id))
          ? [{ at: 0, requests: 10, errors: { errors: 10, "some-errors": 9 }[imageOf(id)] ?? 0 }]
          : [],
    };
  }

  #reported(task: Task): Task | undefined {
    if (task.trial?.passed === false) return { ...task, trial: { ...task.trial, passed: true } };
    const state = nextState(task);
    if (state === observedState(task) || (state === "FAILED" && this.isHealed)) return undefined;
    if (this.view.get("node", task.nodeId)?.status?.state === "DOWN") return undefined;
    if (state === "SHUTDOWN" && task.spec?.container?.image.includes("slow")) {
      const ticks = (this.#stopTicks.get(task.id) ?? 0) + 1;
      this.#stopTicks.set(task.id, ticks);
      if (ticks < 5) return undefined;
    }
    if (state === "RUNNING") this.started.push(task.spec?.container?.image ?? "");
    const nowMs = this.memory.clock.now();
    const err = state === "FAILED" ? "exit 1" : "";
    const report = {
      ...must(task.status, "the status"),
      state,
      err,
      timestamp: toTimestamp(nowMs),
    };
    return {
      ...task,
      status: nextStatus(task, task.nodeId, report, { managerId: "", nowMs }) ?? null,
    };
  }
}

function nextState(task: Task): TaskState {
  const [state, image = ""] = [observedState(task), task.spec?.container?.image];
  if (isUnassigned(task)) return state;
  if (!shouldRun(task)) return "SHUTDOWN";
  if (image.includes("hangs")) return state;
  if (task.desiredState === "READY") return "READY";
  if (state !== "RUNNING") return "RUNNING";
  if (image.includes("bad")) return "FAILED";
  return image.startsWith("migrate") ? "COMPLETE" : state;
}
