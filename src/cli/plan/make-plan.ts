import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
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
  withKnownImage,
  withPinnedImage,
} from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { patchedSpecs } from "../../project/variables/patch-spec.ts";
import { withFailedJobs } from "../rollout/jobs.ts";
import { pinImage } from "../service/pin-image.ts";
import type { Session } from "../session.ts";
import { readState } from "../stacks/stack-state.ts";
import { warnOfMissingVolumes } from "./external-volumes.ts";
import { withholdPrivileges } from "./withhold.ts";

/** So many images are looked up at a time. */
const lookupsMax = 16;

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
): Promise<StackPlan> {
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
  const [{ specs, withheld }, drafts] = await Promise.all([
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
  const unchecked = new Set<string>();
  const resolved = await resolveImages(session, wanted, state.services, when, built, unchecked);
  const steps = withUpSteps(stack, model, planStack(stack, model, resolved, state));
  if (steps.toEncrypt !== undefined) {
    const text = `network ${steps.toEncrypt[0]} exists without encryption, and the daemon at ${session.client.host} cannot change that: upgrade the swarm first`;
    await requireFeature(session.client, "private-traffic", text);
  }
  const warnings = [...steps.warnings, ...withheld];
  const plan = { ...steps, uncheckedImages: [...unchecked], warnings };
  return since ? plan : await withFailedJobs(session, plan);
}

/**
 * Replaces tags by digests, like `docker stack deploy --resolve-image`. Each image is resolved once, so that its services
 * get the same digest. The images whose registry has failed are added to `unchecked`.
 */
export async function resolveImages(
  session: Session,
  specs: readonly ServiceSpecJson[],
  services: readonly Pick<ServiceJson, "Spec">[],
  choice: ResolveImage | ((spec: ServiceSpecJson) => ResolveImage),
  built: ReadonlyMap<string, BuiltImage> = new Map(),
  unchecked = new Set<string>(),
): Promise<ServiceSpecJson[]> {
  const steps = specs.map((spec) => {
    const current = services.find((service) => service.Spec.Name === spec.Name)?.Spec;
    const when = typeof choice === "string" ? choice : choice(spec);
    return { spec, current, known: withKnownImage(spec, current, when, built.get(imageOf(spec))) };
  });
  const unknown = steps.flatMap(({ spec, known }) => (known ? [] : spec));
  const pinned = await pinAtOnce(session, unknown, unchecked);
  return steps.map(
    ({ spec, current, known }) =>
      known ?? withPinnedImage(spec, current, pinned.get(imageOf(spec)) ?? spec),
  );
}

// What is said of the images keeps their order, whichever registry answers first.
async function pinAtOnce(
  session: Session,
  specs: readonly ServiceSpecJson[],
  unchecked: Set<string>,
): Promise<Map<string, ServiceSpecJson>> {
  const asked = [];
  for (const [at, spec] of specs.entries()) {
    const image = imageOf(spec);
    if (specs.findIndex((one) => imageOf(one) === image) < at) continue;
    asked.push({
      image,
      spec,
      headers: await registryAuthHeaders(image),
      warnings: [] as string[],
      isChecked: true,
    });
  }
  const errors = await forEachLimited(asked, lookupsMax, async (one) => {
    const warn = (text: string) => void one.warnings.push(text);
    one.spec = await pinImage({ ...session, warn }, one.spec, one.headers, () => {
      one.isChecked = false;
    });
  });
  if (errors.length > 0) throw errors[0];
  for (const { image, warnings, isChecked } of asked) {
    for (const warning of warnings) session.warn(warning);
    if (!isChecked) unchecked.add(image);
  }
  return new Map(asked.map(({ image, spec }) => [image, spec]));
}

/** The user's registry credentials for each image that was not built. */
export async function readLogins({ model, images }: BuiltStack): Promise<Map<string, string>> {
  const logins = new Map<string, string>();
  for (const { image = "" } of model.services.map(({ fields }) => fields))
    if (!images.has(image))
      logins.set(image, Object.values(await registryAuthHeaders(image))[0] ?? "");
  return logins;
}
