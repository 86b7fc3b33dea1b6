import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { desiredReplicas, isGlobal, isGlobalJob } from "../../../../model/service-mode.ts";
import { atLeast, isTerminal } from "../../../../model/task-state.ts";
import { trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import { nodeInfoOf } from "../../../../scheduler/node-info.ts";
import { Pipeline } from "../../../../scheduler/pipeline.ts";
import { placeholderOf } from "../../../../scheduler/reservations/user-tasks.ts";
import { SchedulingPass } from "../../../../scheduler/scheduling-pass.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Predicts where the steps of a release will run, without IO. A replica stays on its node if it may, and a new one goes
 * to its volume, or else where the scheduler would put it today.
 */
export class PlacementForecast {
  readonly #view: StoreView;
  readonly #nowMs: number;
  /** The nodes of the volumes that earlier steps will create, by name. */
  readonly #newHomes = new Map<string, string>();
  #pass: SchedulingPass | undefined;

  constructor(view: StoreView, nowMs: number) {
    this.#view = view;
    this.#nowMs = nowMs;
  }

  /**
   * Adds the next step, and returns the nodes that will need its image and do not run it yet. If it `runsOnce`, its
   * tasks do not count for later steps.
   */
  add(step: ReleaseStep, runsOnce: boolean): string[] {
    const live = liveTasksOf(this.#view, step.serviceId);
    const isEverywhere = isGlobal(step) || isGlobalJob(step);
    const hasImage = ({ spec }: Task) => spec?.container?.image === step.image;
    const isComplete = live.length > 0 && live.length >= desiredReplicas(step);
    if (isComplete && !isEverywhere && live.every(hasImage)) return [];
    const existing = this.#view.get("service", step.serviceId);
    const service = {
      ...(existing ?? completeObject("service", { id: step.name })),
      spec: step.spec,
    };
    const pass = this.#schedulingPass();
    const pipeline = new Pipeline(placeholderOf(service, 1));
    const fits = (nodeId: string) => {
      const load = pass.loadOf(nodeId);
      return load !== undefined && pipeline.mayEverFit(load);
    };
    const staying = live.filter(({ nodeId }) => fits(nodeId));
    const nodeIds = isEverywhere
      ? pass.loads.map(({ id }) => id)
      : [
          ...staying.slice(0, desiredReplicas(step)).map(({ nodeId }) => nodeId),
          ...(step.begunAt ? [] : this.#placeNew(service, staying, runsOnce)),
        ];
    const served = new Set(live.filter(hasImage).map(({ nodeId }) => nodeId));
    return [...new Set(nodeIds)].filter((nodeId) => !served.has(nodeId) && fits(nodeId));
  }

  #placeNew(service: Service, staying: readonly Task[], runsOnce: boolean): string[] {
    const pass = this.#schedulingPass();
    const taken = new Set(staying.map(({ slot }) => slot));
    // Replicas are spread, so those beyond the number of nodes reach no further node.
    const count = Math.min(desiredReplicas(service) - staying.length, pass.loads.length);
    const nodeIds: string[] = [];
    for (let slot = 1, tried = 0; tried < count; slot += 1) {
      if (taken.has(slot)) continue;
      tried += 1;
      const task = placeholderOf(service, slot);
      const names = trackedVolumesOf(this.#view, service, task).map(({ name }) => name);
      const home = names.map((name) => this.#homeOf(name)).find(Boolean);
      const nodeId = home ?? pass.place([task]).assignments[0]?.nodeId;
      if (nodeId === undefined) break;
      if (home) pass.recount(home, service.id, 1);
      for (const name of names) this.#newHomes.set(name, nodeId);
      nodeIds.push(nodeId);
    }
    if (runsOnce) for (const nodeId of nodeIds) pass.recount(nodeId, service.id, -1);
    return nodeIds;
  }

  #homeOf(name: string): string | undefined {
    const volume = this.#view.volumesNamed(name).find(({ home }) => home !== null);
    return volume?.transfer?.toNodeId ?? volume?.home?.nodeId ?? this.#newHomes.get(name);
  }

  // Made at its first use, since it reads all tasks.
  #schedulingPass(): SchedulingPass {
    if (this.#pass !== undefined) return this.#pass;
    const nodes = [...this.#view.all("node")].sort((a, b) => (a.id < b.id ? -1 : 1));
    const infos = nodes.map((node) => nodeInfoOf(node, this.#view.tasksOfNode(node.id)));
    this.#pass = new SchedulingPass(this.#nowMs);
    for (const _ of this.#pass.addNodes(infos));
    return this.#pass;
  }
}

/** The service's tasks that have a node, and have neither ended nor been told to. */
export function liveTasksOf(view: StoreView, serviceId: string): Task[] {
  return serviceId === "" ? [] : view.tasksOfService(serviceId).filter(isLive);
}

export function isLive({ nodeId, desiredState, status }: Task): boolean {
  return nodeId !== "" && !atLeast(desiredState, "SHUTDOWN") && !isTerminal(status?.state ?? "NEW");
}
