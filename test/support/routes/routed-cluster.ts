import type { Random } from "../../../src/base/random.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { UpdateConfigInput } from "../../../src/gen/skep/UpdateConfig.ts";
import type { DecisionContext } from "../../../src/manager/orchestrator/new-task.ts";
import { defaultWeight } from "../../../src/model/routes/service-routes.ts";
import { desiredProbes } from "../../../src/model/routes/update-probe.ts";
import type { ReleaseTerms } from "../../../src/platform/deploys/manager/releases/release-terms.ts";
import { TrafficRecords } from "../../../src/platform/monitoring/manager/metrics/traffic-records.ts";
import { routeWeights } from "../../../src/platform/sites/manager/traffic/weights.ts";
import { updateGates } from "../../../src/platform/wiring/manager/update-gates.ts";
import type { TableName } from "../../../src/store/objects.ts";
import type { StoreView } from "../../../src/store/store-view.ts";
import { createMemoryStore } from "../fakes/memory-proposer.ts";
import { specWith, ToyCluster } from "../raft/toy-cluster.ts";
import { seededRandom } from "../seeded-random.ts";

const noView = createMemoryStore().store.view();

export interface RoutedService {
  readonly replicas: number;
  readonly update?: UpdateConfigInput;
  readonly canary?: string;
  readonly mounts?: NonNullable<NonNullable<ServiceSpecInput["task"]>["container"]>["mounts"];
}

/** A service with a route, whose tasks get made-up requests. The leader's real records count them. */
export class RoutedCluster extends ToyCluster {
  readonly random: Random;
  perSecond: () => number = () => 50;
  /** The chance that a task answers a request with 5xx. */
  errorShare: (task: Task) => number = (task) => Number(imageOf(task) === "bad");
  /** The status of Skep's own GET; undefined for a task with a health check. */
  probeStatus: (task: Task) => number | undefined = () => undefined;
  /** What becomes of a task's further requests in each second. */
  further: (
    task: Task,
  ) => Partial<Record<"good" | "errors" | "waiting" | "abandoned" | "dropped", number>> =
    () => ({});
  /** The further requests in each second whose clients are known. One with a `request` gets errors. */
  visits: (task: Task) => (readonly [client: string, answers: number, request?: string])[] =
    () => [];
  terms: ReleaseTerms | undefined;
  /** How many states a task passes in a second. */
  pace = 6;
  /** All requests so far, and those that have failed. */
  readonly seen = { requests: 0, errors: 0 };
  readonly #given: RoutedService;
  records: TrafficRecords;
  /** The counts of a proxy whose reports arrive a second later than those of the other. */
  #late: { id: string; requests: number; errors: number; latencyMs: number }[] = [];

  constructor(given: RoutedService, seed = 1) {
    super(specOf("v1", given));
    this.#given = given;
    this.random = seededRandom(seed);
    this.records = this.#newRecords();
    this.settle();
    this.nowMs += 60_000;
  }

  override get context(): DecisionContext {
    return { ...super.context, gates: updateGates(this.records, () => this.terms)(noView) };
  }

  get state(): string | undefined {
    return this.service.updateStatus?.state;
  }

  /** The images of the tasks that get requests, in alphabetical order. */
  get inRotation(): string[] {
    const weights = routeWeights(this.service, this.tasks, this.nodes);
    return this.serving
      .filter(({ id }) => weights[id] !== 0)
      .map(imageOf)
      .sort((a, b) => a.localeCompare(b));
  }

  deploy(image: string, change: Partial<RoutedService> = {}): void {
    this.updateSpec(specOf(image, { ...this.#given, ...change }));
  }

  changeLeader(): void {
    this.records = this.#newRecords();
  }

  /** Runs for so many seconds, or until `isDone`. Returns the seconds that have passed. */
  run(seconds: number, isDone: () => boolean = () => false): number {
    for (let second = 0; second < seconds; second += 1) {
      if (isDone()) return second;
      for (let step = 0; step < this.pace; step += 1) {
        const changes = this.decide().filter(({ kind }) => kind !== "wakeAt");
        this.apply(changes);
        this.#probe();
        if (!this.moveTasks() && changes.length === 0) break;
      }
      this.nowMs += 1_000;
      this.#serve();
    }
    return seconds;
  }

  /** Runs until the update or its rollback has completed or paused. */
  finish(secondsMax = 600): number {
    return this.run(secondsMax, () => /COMPLETED|PAUSED/.test(this.state ?? ""));
  }

  #serve(): void {
    const weights = routeWeights(this.service, this.tasks, this.nodes);
    const weightOf = ({ id }: Task): number => weights[id] ?? defaultWeight;
    const { serving } = this;
    const perWeight = this.perSecond() / serving.reduce((sum, task) => sum + weightOf(task), 0);
    const ofOneProxy = () =>
      serving.map((task) => {
        const requests = Math.floor((perWeight * weightOf(task)) / 2 + this.random.float());
        const share = this.errorShare(task);
        let errors = 0;
        for (let n = 0; n < requests; n += 1) errors += Number(this.random.float() < share);
        this.seen.requests += requests;
        this.seen.errors += errors;
        return { id: task.id, requests, errors, latencyMs: 1 };
      });
    const tasks = [...ofOneProxy(), ...this.#late];
    this.#late = ofOneProxy();
    this.records.report("node1", { durationMs: 1_000, services: [], tasks });
    for (const task of serving) {
      const { good = 0, errors = 0, ...rest } = this.further(task);
      const count = { id: task.id, requests: good + errors, errors, latencyMs: 1 };
      const waits = [{ id: task.id, waiting: 0, abandoned: 0, dropped: 0, ...rest }];
      this.records.report("node1", { durationMs: 1_000, tasks: [count], waits });
      for (const [client, answers, failedRequest = ""] of this.visits(task)) {
        const own = { requests: answers, errors: failedRequest ? answers : 0, latencyMs: 1 };
        this.records.report("node1", {
          durationMs: 1_000,
          services: [{ id: task.serviceId, ...own }],
          tasks: [{ id: task.id, ...own }],
          visits: [{ taskId: task.id, client, failedRequest, answers }],
        });
      }
    }
  }

  #probe(): void {
    for (const task of desiredProbes(this.service).routes.length > 0 ? this.serving : []) {
      const status = this.probeStatus(task);
      if (status === undefined) continue;
      this.records.report(task.nodeId, {
        probes: [{ taskId: task.id, route: "shop.test", status }],
      });
    }
  }

  #newRecords(): TrafficRecords {
    const view = { get: (table: TableName, id: string) => this.get(table, id), cluster() {} };
    const store = { view: () => view as unknown as StoreView };
    return new TrafficRecords({ store, clock: { monotonic: () => this.nowMs } });
  }
}

export function imageOf(task: Task): string {
  return task.spec?.container?.image ?? "";
}

function specOf(image: string, given: RoutedService): ServiceSpecInput {
  const { replicas, canary, mounts = [] } = given;
  const labels = { "skep.routes": "shop.test:80", ...(canary && { "skep.update-canary": canary }) };
  const spec = specWith(image, {
    annotations: { name: "web", labels },
    replicated: { replicas },
    update: { parallelism: 1, failureAction: "ROLLBACK_UPDATE", ...given.update },
  });
  return { ...spec, task: { ...spec.task, container: { image, mounts } } };
}
