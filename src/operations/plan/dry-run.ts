import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import { changesService, type StackPlan, specToSend } from "../../project/plan/plan-stack.ts";
import type { OperationSession } from "../session.ts";

/** Asks the leader where a plan's tasks would run, and which of its secrets have changed content. */
export async function dryRun(
  session: OperationSession,
  plan: StackPlan,
  prune: boolean,
): Promise<DryRunResponseJson> {
  return await session.client.services.dryRun({
    // Send the current spec for unchanged services. A deploy does not update them, even if the planned spec differs in
    // form.
    Services: plan.services.map((step) =>
      changesService(step) ? specToSend(step) : step.present?.Spec,
    ),
    RemovedServices: prune ? plan.orphans.map(({ ID }) => ID) : [],
    // The existing secrets whose data only the leader can compare ("check"), or whose labels change.
    Secrets: plan.secrets
      .filter(({ action }) => action === "check" || action === "labels")
      .map(({ request }) => request),
    // Only the leader knows whether a config's different content is stale.
    Configs: plan.configs
      .filter(({ action }) => action === "changed")
      .map(({ request }) => request),
  });
}
