import type { AutoscalePolicy } from "../../../../api/syntax/autoscale/policy.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { autoscalePolicyOf, policyTextOf, prometheusUrlOf } from "../../../../model/autoscale.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import {
  type Decision,
  ReconcileLoop,
  type ReconcileLoopDeps,
  type Reconciler,
} from "../../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { TaskSamples } from "../metrics/task-samples.ts";
import type { ScaleDecision } from "./decide.ts";
import { QueryPoller } from "./query-poller.ts";
import { applyScaleDecision, planScale } from "./scale-service.ts";

export interface AutoscalerDeps extends ReconcileLoopDeps {
  readonly samples: TaskSamples;
}

/** In-memory state for one service, reset when its policy changes. */
interface Tracked {
  /** The policy as the user wrote it, to detect changes. */
  readonly text: string;
  readonly policy: AutoscalePolicy;
  readonly poller: QueryPoller | undefined;
  last?: ScaleDecision;
}

const decideEveryMs = 2_000;

/** Scales the services that have a policy. It runs on the leader, and has no timer while there are none. */
export class Autoscaler {
  readonly #deps: AutoscalerDeps;
  readonly #loop: ReconcileLoop;
  readonly #tracked = new Map<string, Tracked>();

  constructor(deps: AutoscalerDeps) {
    this.#deps = deps;
    const idsOf = (services: readonly Service[]): string[] =>
      services.filter(({ spec }) => policyTextOf(spec) !== undefined).map(({ id }) => id);
    // Unlike other reconcilers, this one is stateful. Repeating a decision after a write conflict is still safe.
    const reconciler: Reconciler = {
      name: "autoscaler",
      keysOf: (event) => (event.table === "service" ? idsOf([event.object]) : []),
      allKeys: (view) => idsOf([...view.all("service")]),
      reconcile: (view, id, { nowMs }) => this.#decide(view, id, nowMs),
    };
    this.#loop = new ReconcileLoop(reconciler, deps);
  }

  start(): void {
    this.#loop.start();
  }

  /** Resolves when it will not propose any more changes. */
  async stop(): Promise<void> {
    await this.#loop.stop();
    for (const id of this.#tracked.keys()) this.#forget(id);
  }

  /** Adds the reason of the latest decision to a service, for a response to a client. */
  explain(service: Service): Service {
    const reason = this.#tracked.get(service.id)?.last?.reason;
    if (reason === undefined) return service;
    return { ...service, autoscale: { changes: service.autoscale?.changes ?? [], reason } };
  }

  #decide(view: StoreView, id: string, nowMs: number): Decision {
    const service = view.get("service", id);
    const isActive = service?.pendingDelete === false && !service.stopped;
    const tracked = isActive ? this.#track(service) : undefined;
    if (service === undefined || tracked === undefined) {
      this.#forget(id);
      return { changes: [] };
    }
    const { clock, samples } = this.#deps;
    const decision = planScale(view, service, {
      policy: tracked.policy,
      history: tracked.last?.history ?? [],
      samples,
      query: tracked.poller?.poll(prometheusUrlOf(view.cluster()?.spec)),
      nowMs,
      monotonicMs: clock.monotonic(),
    });
    tracked.last = decision;
    const wakeAtMs = nowMs + decideEveryMs;
    if (decision.replicas === desiredReplicas(service)) return { changes: [], wakeAtMs };
    return {
      changes: [(tx) => tx.update("service", applyScaleDecision(service, decision, nowMs))],
      wakeAtMs,
    };
  }

  #track({ id, spec }: Service): Tracked | undefined {
    const text = policyTextOf(spec);
    const known = this.#tracked.get(id);
    if (known?.text === text) return known;
    this.#forget(id);
    const policy = autoscalePolicyOf(spec);
    if (text === undefined || policy === undefined) return undefined;
    const poller = policy.query && new QueryPoller(policy.query.expression, this.#deps.clock);
    const tracked = { text, policy, poller };
    this.#tracked.set(id, tracked);
    return tracked;
  }

  #forget(id: string): void {
    this.#tracked.get(id)?.poller?.stop();
    this.#tracked.delete(id);
  }
}
