import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { requireFeature } from "../../client/connection/daemon-features.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { missingExternals, planStack, type StackPlan } from "../../project/plan/plan-stack.ts";
import { serviceSpecs, withUpSteps } from "../../project/plan/present-services.ts";
import {
  type BuiltImage,
  type BuiltStack,
  imageChoices,
  imageOf,
  type ResolveImage,
} from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { patchedSpecs } from "../../project/variables/recorded/patch-spec.ts";
import { withFailedJobs } from "../rollout/jobs.ts";
import type { Session } from "../session.ts";
import { readState } from "../stacks/stack-state.ts";
import { warnOfMissingVolumes } from "./external-volumes.ts";
import { resolveImages } from "./look-up-images.ts";
import { withholdPrivileges } from "./withhold.ts";

/** What a change of variables is planned against. */
export interface Since {
  /** The same files with other values. The services get only what differs from these. */
  readonly models: readonly StackModel[];
  /** The variables that were set. */
  readonly named: readonly string[];
  /** As they run, or as an earlier release had them. */
  readonly services: readonly ServiceJson[];
}

/** Reads the state of the cluster and plans the deployment of the model. Rejects when an external object is missing. */
export async function makePlan(
  session: Session,
  stack: string,
  model: StackModel,
  resolveImage: ResolveImage,
  built?: ReadonlyMap<string, BuiltImage>,
  since?: Since,
): Promise<StackPlan & { readonly mountsMissingVolume: boolean }> {
  const state = {
    ...(await readState(session, stack)),
    ...(since && { services: since.services }),
  };
  const earlier = since?.models ?? [];
  // Such an object may have been replaced by hand.
  const known = earlier.flatMap((one) => missingExternals(one, state));
  const missing = missingExternals(model, state).filter((text) => !known.includes(text));
  if (missing.length > 0) throw new Error(missing.join("\n"));
  const draftOf = async (one: StackModel) => {
    const specs = serviceSpecs(stack, one, state);
    return { specs, withheld: await withholdPrivileges(session.client, specs) };
  };
  const [{ specs, withheld }, drafts, missingVolumes] = await Promise.all([
    draftOf(model),
    Promise.all(earlier.map(draftOf)),
    warnOfMissingVolumes(session, model),
  ]);
  const wanted = since ? patchedSpecs(state, drafts, specs, since.named) : specs;
  const choiceOf = imageChoices(stack, model, resolveImage);
  const when = (spec: ServiceSpecJson) =>
    since?.services.some(({ Spec }) => Spec.Name === spec.Name && imageOf(Spec) === imageOf(spec))
      ? "never"
      : choiceOf(spec);
  const { specs: resolved, ...images } = await resolveImages(
    session,
    wanted,
    state.services,
    when,
    built,
  );
  const steps = withUpSteps(stack, model, planStack(stack, model, resolved, state));
  if (steps.toEncrypt !== undefined) {
    const text = `network ${steps.toEncrypt[0]} exists without encryption, and the daemon at ${session.client.host} cannot change that: upgrade the swarm first`;
    await requireFeature(session.client, "private-traffic", text);
  }
  const warnings = [...steps.warnings, ...withheld];
  const plan = { ...steps, ...images, warnings };
  const mountsMissingVolume = plan.services
    .flatMap(({ spec }) => spec.TaskTemplate.ContainerSpec?.Mounts ?? [])
    .some(({ Source = "" }) => missingVolumes.includes(Source));
  return { ...(since ? plan : await withFailedJobs(session, plan)), mountsMissingVolume };
}

/** The user's registry credentials for each image that was not built. */
export async function readLogins({ model, images }: BuiltStack): Promise<Map<string, string>> {
  const logins = new Map<string, string>();
  for (const { image = "" } of model.services.map(({ fields }) => fields))
    if (!images.has(image))
      logins.set(image, Object.values(await registryAuthHeaders(image))[0] ?? "");
  return logins;
}
