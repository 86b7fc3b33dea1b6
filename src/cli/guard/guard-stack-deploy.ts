import { certificateLabel } from "../../api/syntax/routes/certificate-label.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { changesService, type StackPlan, specToSend } from "../../project/plan/plan-stack.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import type { Session } from "../session.ts";
import type { ChangeGuardFlags } from "./choose-action.ts";
import { afterReview, preflight, withoutReview } from "./guarded-writes.ts";
import { nameOf, reviewFindings } from "./review-findings.ts";

/**
 * Runs the change guard on a whole `stack deploy`. Checking each write would falsely flag a route that moves between
 * services. Resolves with the plan to apply and the request options for its writes.
 */
export async function guardStackDeploy(
  session: Session,
  plan: StackPlan,
  flags: ChangeGuardFlags & { readonly prune?: boolean },
  setting: OnUndo | undefined,
): Promise<{ plan: StackPlan; extras: RequestExtras }> {
  const changed = plan.services.filter(changesService);
  const removed = flags.prune ? plan.orphans : [];
  const secrets = plan.secrets.filter(({ action }) => action !== "keep");
  // A label change may remove the certificate label.
  const touchesCertificates = secrets.some(
    ({ action, request }) => action === "labels" || certificateLabel in request.Labels,
  );
  const result =
    (changed.length + removed.length > 0 || touchesCertificates) &&
    (await preflight(session, {
      Services: changed.map(specToSend),
      RemovedServices: removed.map(({ ID }) => ID),
      Secrets: secrets.map(({ request }) => request),
    }));
  if (!result) return { plan, extras: withoutReview(session, flags) };
  const findings = result.Findings ?? [];
  await reviewFindings(session, findings, flags, { noun: "deploy", setting, readsFiles: true });
  // "check" means that only the cluster can compare the secret's data. The dry run has done so, so an unchanged
  // certificate needs no request of its own.
  const steps = plan.secrets.map((step) =>
    step.action === "check" &&
    certificateLabel in step.request.Labels &&
    !result.ChangedSecrets.includes(step.request.Name)
      ? { ...step, action: "keep" as const }
      : step,
  );
  // A refused service would abort the deploy halfway, in a state that the dry run has not checked.
  const isComplete = result.Services.every(({ Refusal }) => Refusal === "");
  const accept = [...(flags.accept ?? []), ...findings.map(nameOf)];
  return {
    plan: { ...plan, secrets: steps },
    extras: isComplete
      ? afterReview(flags, findings)
      : withoutReview(session, { ...flags, accept }),
  };
}
