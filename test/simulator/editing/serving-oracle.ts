import type { Release } from "../../../src/gen/skep/Release.ts";
import type { ReleaseStep } from "../../../src/gen/skep/ReleaseStep.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { TaskSpec } from "../../../src/gen/skep/TaskSpec.ts";
import { isRouted } from "../../../src/model/routes/service-routes.ts";
import { evaluateService } from "../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import { findProblems } from "../../../src/platform/problems/manager/detection/find-problems.ts";
import type { StoreView } from "../../../src/store/store-view.ts";
import { failsRequests, programOf } from "../cluster/programs.ts";
import type { SimWorld } from "../cluster/world.ts";
import { hugeImage, monitorMs } from "./project.ts";

const lookEveryMs = 1_000;
const crashingLooks = 20;
/** For how many looks in a row the leader may be wrong. It hears of things late, and gives them time to pass. */
const looksMax = { serves: 3, lacksTasks: 90, "answers 500": 200, hangs: 700 };

/**
 * Compares what the leader says about releases and services with the containers that the workers run. Faults can hide a
 * crash or cause one, so most of it holds only in a run that is calm.
 */
export class ServingOracle {
  readonly isCalm: boolean;
  readonly #world: SimWorld;
  readonly #judged = new Set<number>();
  /** The services that had a good task when the last release was sent. */
  #workedBefore = new Set<string>();
  /** For how many looks each service has had a program that crashes, and those for which that was long at the last release. */
  #crashing = new Map<string, number>();
  #crashedBefore = new Set<string>();
  /** For how many looks each untruth has lasted. */
  #untruths = new Map<string, number>();

  constructor(world: SimWorld, isCalm: boolean) {
    this.#world = world;
    this.isCalm = isCalm;
  }

  /** Whether something is wrong that the leader has yet to say. */
  get isAhead(): boolean {
    return this.#untruths.size > 0;
  }

  /** Looks at the services until the run ends. */
  start(): void {
    this.#world.timeline.plan(lookEveryMs, undefined, "look", () => {
      this.look();
      this.start();
    });
  }

  look(): void {
    const { process, store, clock } = this.#world.members.leader() ?? {};
    if (!process || !store || !clock) return;
    const view = store.view();
    const nowMs = clock.of(process).now();
    const found = [...view.all("service")].flatMap((one) => this.#untruthsOf(view, one, nowMs));
    const crashing = [...view.all("service")].filter(
      ({ id, spec }) =>
        spec?.replicated?.replicas &&
        programOf(spec.task?.container?.image).fault === "crashes" &&
        !this.#running(id).some(isGoodVersion),
    );
    this.#crashing = new Map(crashing.map(({ id }) => [id, (this.#crashing.get(id) ?? 0) + 1]));
    const before = this.#untruths;
    this.#untruths = new Map();
    for (const [text, max] of found) {
      const looks = (before.get(text) ?? 0) + 1;
      this.#untruths.set(text, looks);
      if (looks > max) this.#world.report(text);
    }
  }

  /** Is called before a release is sent. */
  sending(): void {
    const tasks = this.#world.agents.flatMap((agent) => agent.runningTasks());
    const good = tasks.filter(
      (task) => task.desiredState === "RUNNING" && isGoodVersion(task.spec),
    );
    this.#crashedBefore = new Set(
      [...this.#crashing].flatMap(([id, looks]) => (looks > crashingLooks ? id : [])),
    );
    this.#workedBefore = new Set(good.map(({ serviceId }) => serviceId));
  }

  /** Takes a release that has just ended. With `isHindered`, the user has given it a reason to fail. */
  ended({ number, steps, failure, rollbackTo }: Release, isHindered: boolean): void {
    const { count, report } = this.#world;
    if (this.#judged.has(number)) return;
    this.#judged.add(number);
    const all = steps.filter(({ spec }) => spec?.replicated?.replicas);
    const wanted = all.filter((step) => !this.#mayStayBroken(step, steps));
    if (this.isCalm && wanted.length < all.length)
      count(`${failure ? "undone" : "deployed"} in a broken stack`);
    const isGood = wanted.every(({ spec }) => isGoodVersion(spec?.task) && !isPlaced(spec?.task));
    if (this.isCalm && isGood && !isHindered) {
      count("good version judged");
      if (failure) report(`a good version was undone: ${failure.message}`);
    }
    for (const step of wanted.filter(({ action }) => action !== "STEP_KEEP")) {
      const untruth = `release ${number} has succeeded, but ${step.name}`;
      if (this.#mustFail(step, rollbackTo > 0)) {
        if (failure) count(`undone: ${step.image}`);
        else report(`${untruth} has ${step.image}`);
      } else if (this.isCalm && !failure && !isHindered && this.#lacksTasks(step))
        report(`${untruth} lacks tasks`);
    }
  }

  // Only of crashes in a calm run does this know by itself. A node that the leader takes for down may still run its tasks.
  #mayStayBroken(step: ReleaseStep, steps: readonly ReleaseStep[]): boolean {
    const { serviceId, damage, spec } = step;
    const changesOthers = steps.some((one) => one !== step && one.action !== "STEP_KEEP");
    if (this.#crashedBefore.has(serviceId) && changesOthers && !isRouted(spec)) return true;
    return damage?.working === 0 && !(this.isCalm && this.#workedBefore.has(serviceId));
  }

  #mustFail({ image, serviceId }: ReleaseStep, isRollback: boolean): boolean {
    // Answers are judged only beside those of a predecessor, and in no rollback. Otherwise they must become a problem instead.
    const isJudged = !isRollback && this.#workedBefore.has(serviceId);
    if (failsRequests(programOf(image)) && !isJudged) return false;
    const { failsStartMs, afterMs = Number.POSITIVE_INFINITY } = programOf(image);
    return (
      failsStartMs !== undefined || image === hugeImage || (this.isCalm && afterMs < monitorMs)
    );
  }

  #lacksTasks({ serviceId, image, spec }: ReleaseStep): boolean {
    const running = this.#running(serviceId).filter((one) => one?.container?.image === image);
    return isGoodVersion(spec?.task) && running.length < (spec?.replicated?.replicas ?? 0);
  }

  #untruthsOf(view: StoreView, service: Service, nowMs: number): [string, number][] {
    const { id, spec, pendingDelete } = service;
    const running = this.#running(id);
    const good = running.filter(isGoodVersion);
    if (service.outage && good.length > 0 && good.length === running.length)
      return [[`${spec?.annotations?.name} works, but has an outage`, looksMax.serves]];
    if (pendingDelete || good.length >= (spec?.replicated?.replicas ?? 0)) return [];
    const [name, image] = [spec?.annotations?.name, spec?.task?.container?.image];
    const untruths: [string, number][] = [];
    if (running.length === 0 && evaluateService(view, service, nowMs).serves)
      untruths.push([`${name} is said to serve, but has no task`, looksMax.serves]);
    // The problem of an earlier release does not excuse silence about a service.
    if ([...findProblems(view, nowMs)].flat().some(({ objectId }) => objectId === id))
      this.#world.count(`problem: ${image?.split(":")[0]}`);
    else {
      const { fault } = programOf(image);
      const max = looksMax[fault === "hangs" || fault === "answers 500" ? fault : "lacksTasks"];
      untruths.push([`${name} does not work with ${image}, but has no problem`, max]);
    }
    return untruths;
  }

  #running(serviceId: string): (TaskSpec | null)[] {
    const tasks = this.#world.agents.flatMap((agent) => agent.runningTasks());
    return tasks.filter((task) => task.serviceId === serviceId).map(({ spec }) => spec);
  }
}

function isGoodVersion(spec: TaskSpec | null | undefined): boolean {
  return spec?.container?.image.startsWith("ok:") === true;
}

// Its placement may contradict that of its volume.
function isPlaced(spec: TaskSpec | null | undefined): boolean {
  return Boolean(spec?.placement?.constraints.length || spec?.placement?.maxReplicasPerNode);
}
