import type { Service } from "../../../../gen/skep/Service.ts";
import type { UpdateGate } from "../../../../manager/orchestrator/update-gate.ts";
import { isRollback } from "../../../../manager/orchestrator/update-status.ts";
import { canaryPercentOf } from "../../../../model/canary.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import {
  evaluateUpdate,
  exemptDecision,
  type TrafficDecision,
  trafficPollIntervalMs,
} from "./evaluate-update.ts";
import type { TaskTraffic } from "./task-traffic.ts";

/** Pauses a routed service's rolling update until its new tasks respond successfully. */
export function trafficGate(
  traffic: TaskTraffic,
  releaseOf: (service: Service) => { readonly ignoresTraffic: boolean } | undefined,
): UpdateGate {
  return {
    evaluate(service, slots, hasFailed, nowMs) {
      if (isRollback(service) || !isRouted(service.spec)) return undefined;
      const release = releaseOf(service);
      const inputs = { hasFailed, isOfRelease: release !== undefined };
      const { waitsFor: detail, ...decision } = release?.ignoresTraffic
        ? exempt(service)
        : evaluateUpdate(service, slots, inputs, traffic, nowMs);
      const { canaryEnded, watchedTaskId: taskId } = decision.traffic;
      const reason =
        detail === undefined
          ? undefined
          : ({ kind: canaryEnded ? "traffic" : "canary", taskId, detail } as const);
      return { ...decision, reason, atMs: nowMs + trafficPollIntervalMs };
    },
  };
}

// With a canary, first store that it has ended, so that the next decision uses the configured update order.
function exempt(service: Service): TrafficDecision {
  return canaryPercentOf(service) === undefined
    ? exemptDecision
    : { ...exemptDecision, slotsMax: 0 };
}
