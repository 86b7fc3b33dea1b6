import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { noContext } from "../../project/meaning/draft.ts";
import { releasedText } from "../../project/plan/release-request.ts";
import { imageOf } from "../../project/plan/resolve-images.ts";
import type { ChangedService, ChangePlan } from "../../project/variables/plan-change.ts";
import { planChange } from "../../project/variables/plan-change.ts";
import { nodesOf } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { resolveImages } from "./make-plan.ts";

/** Plans what other variables make of the services of a release, for `skep env` and rollbacks. */
export async function planValues(
  session: Session,
  stack: string,
  { from, to }: { readonly from: InputsJson; readonly to: InputsJson },
  services: readonly ChangedService[],
): Promise<ReturnType<typeof planChange>> {
  const present = services.map(({ Spec }) => Spec);
  return planChange(from, to, services, {
    ...noContext,
    ...(await nodesOf(session)),
    stack,
    present,
  });
}

/** The part of a request with the services and files that such a plan changes. */
export async function changedContent(
  session: Session,
  plan: ChangePlan,
  services: readonly ChangedService[],
): Promise<ReleaseRequestJson> {
  const retagged = plan.specs.filter(
    (spec) =>
      !services.some(({ Spec }) => Spec.Name === spec.Name && imageOf(Spec) === imageOf(spec)),
  );
  const pinned = await resolveImages(session, retagged, services, "always");
  return {
    Services: plan.specs.map((spec) => ({
      Spec: pinned.find(({ Name }) => Name === spec.Name) ?? spec,
    })),
    Secrets: plan.secrets,
    Configs: plan.configs,
    Compose: releasedText(plan.model),
  };
}
