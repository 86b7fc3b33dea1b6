import { fittedKey, scopedName } from "../../project/names.ts";
import { missingExternals, planStack, type StackPlan } from "../../project/plan/plan-stack.ts";
import { keepComposeLabels, withUpSteps } from "../../project/plan/present-services.ts";
import {
  type BuiltImage,
  type ResolveImage,
  resolveImages,
} from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { FileIds } from "../../project/specs/stack-container.ts";
import { serviceSpecOf } from "../../project/specs/stack-service.ts";
import { withFailedJobs } from "../rollout/jobs.ts";
import type { Session } from "../session.ts";
import { readState, type StackState } from "../stacks/stack-state.ts";
import { warnOfMissingVolumes } from "./external-volumes.ts";
import { requireSwitch } from "./require-switch.ts";
import { withholdPrivileges } from "./withhold.ts";

/** Reads the state of the cluster and plans the deployment of the model. Rejects when an external object is missing. */
export async function makePlan(
  session: Session,
  stack: string,
  model: StackModel,
  resolveImage: ResolveImage,
  built?: ReadonlyMap<string, BuiltImage>,
): Promise<StackPlan> {
  const state = await readState(session, stack);
  const missing = missingExternals(model, state);
  if (missing.length > 0) throw new Error(missing.join("\n"));
  await warnOfMissingVolumes(session, model);
  const ids = fileIds(state);
  const specs = model.services.map((service) => serviceSpecOf(stack, service, model, ids));
  keepComposeLabels(specs, state.services);
  const withheld = await withholdPrivileges(session.client, specs);
  const policies = new Map(
    [...(model.up?.services ?? [])].map(([key, service]) => [
      scopedName(stack, fittedKey(stack, key)),
      service.resolveImage,
    ]),
  );
  const when = ({ Name }: { Name: string }) =>
    (resolveImage === "always" && policies.get(Name)) || resolveImage;
  const unchecked = new Set<string>();
  const resolved = await resolveImages(session, specs, state.services, when, built, unchecked);
  const plan = withUpSteps(stack, model, planStack(stack, model, resolved, state));
  await requireSwitch(session.client, plan.toEncrypt ?? []);
  return await withFailedJobs(session, {
    ...plan,
    uncheckedImages: [...unchecked],
    warnings: [...plan.warnings, ...withheld],
  });
}

function fileIds({ secrets, configs }: StackState): FileIds {
  return {
    secrets: new Map(secrets.map(({ ID, Spec }) => [Spec.Name, ID])),
    configs: new Map(configs.map(({ ID, Spec }) => [Spec.Name, ID])),
  };
}
