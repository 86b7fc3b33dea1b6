import type { Service } from "../../../gen/skep/Service.ts";
import type { UpdateGate } from "../../../manager/orchestrator/update-gate.ts";
import { isRollback } from "../../../manager/orchestrator/update-status.ts";
import { canaryPercentOf } from "../../../model/canary.ts";
import { isRouted } from "../../../model/routes/service-routes.ts";
import { type Judgement, judgeEveryMs, judgeUpdate, unjudged } from "./judge-update.ts";
import type { TaskAnswers } from "./task-answers.ts";

/** Holds up the updates of services with routes until their new tasks answer well. */
export function trafficGate(
  answers: TaskAnswers,
  releaseOf: (service: Service) => { readonly ignoresTraffic: boolean } | undefined,
): UpdateGate {
  return {
    judge(service, slots, hasFailed, nowMs) {
      if (isRollback(service) || !isRouted(service.spec)) return undefined;
      const release = releaseOf(service);
      const facts = { hasFailed, isOfRelease: release !== undefined };
      const { waitsFor: detail, ...judgement } = release?.ignoresTraffic
        ? exempt(service)
        : judgeUpdate(service, slots, facts, answers, nowMs);
      const { canaryEnded, watchedTaskId: taskId } = judgement.traffic;
      const reason =
        detail === undefined
          ? undefined
          : ({ kind: canaryEnded ? "traffic" : "canary", taskId, detail } as const);
      return { ...judgement, reason, atMs: nowMs + judgeEveryMs };
    },
  };
}

// The next decision sees that there is no canary, and so replaces tasks in the update's own order.
function exempt(service: Service): Judgement {
  return canaryPercentOf(service) === undefined ? unjudged : { ...unjudged, slotsMax: 0 };
}
