import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import { isSameReference } from "../../api/syntax/image-reference.ts";
import { defined } from "../../base/defined.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { BuildFields } from "../schema/decode-service.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";
import type { RunningStack } from "./check-project.ts";
import { imageNameOf, isBuilderOf, withImageNames } from "./plan-builds.ts";
import type { BuiltImage, BuiltStack } from "./resolve-images.ts";

/** What `--no-cache`, `--pull` and `--build-arg` add to builds. */
export type BuildOverrides = Pick<BuildFields, "no_cache" | "pull" | "args">;

/** Applies the overrides to every build that produces an image of the `targets`. */
export function withBuildOverrides(
  stack: string,
  model: StackModel,
  targets: readonly StackService[],
  overrides: BuildOverrides,
): StackModel {
  const images = targets.map((target) => imageNameOf(stack, target));
  const services = model.services.map((service) => {
    const { build } = service;
    if (!images.some((image) => isBuilderOf(stack, service, image))) return service;
    return {
      ...service,
      build: { ...build, ...overrides, args: { ...build?.args, ...overrides.args } },
    };
  });
  return { ...model, services };
}

/**
 * Chooses the images for `--no-build`: those that the stack built last. If the stack has not built an image, a name
 * with a "/" is pulled from its registry. Any other name throws FAILED_PRECONDITION, because it could resolve to
 * another stack's image.
 */
export function withoutBuilds(
  running: RunningStack,
  chosen: StackModel,
  fullModel: StackModel,
  advice = "deploy without --no-build",
): BuiltStack & { readonly adminWarnings: string[] } {
  const { stack } = running;
  const model = withImageNames(stack, chosen);
  const images = new Map<string, BuiltImage>();
  const warnings: string[] = [];
  for (const name of new Set(model.services.map(({ fields }) => fields.image ?? ""))) {
    if (!fullModel.services.some((service) => isBuilderOf(stack, service, name))) continue;
    const last = lastBuildOf(running, name, advice);
    if (last !== undefined) images.set(name, last.image);
    // "Deployer" is a role with fewer permissions than an admin.
    if (last?.isDeployersBuild)
      warnings.push(`--no-build keeps the image ${name}, which a deployer has built`);
  }
  return { model, images, adminWarnings: warnings };
}

/** Chooses, as for `--no-build`, the images that the services run and that only services of inactive profiles build. */
export function inactiveImages(
  running: RunningStack,
  chosen: StackModel,
  fullModel: StackModel,
): Map<string, BuiltImage> {
  const { stack } = running;
  const images = new Map<string, BuiltImage>();
  for (const [key, image] of fullModel.up?.inactiveBuilds ?? []) {
    const built = imageNameOf(stack, { name: dnsSafeKey(stack, key), fields: defined({ image }) });
    if (fullModel.services.some((service) => isBuilderOf(stack, service, built))) continue;
    const advice = `add --profile ${fullModel.up?.inactive.get(key)?.[0]}`;
    for (const name of chosen.services.map((service) => imageNameOf(stack, service))) {
      const last = isSameReference(name, built) ? lastBuildOf(running, name, advice) : undefined;
      if (last !== undefined) images.set(name, last.image);
    }
  }
  return images;
}

function lastBuildOf({ stack, services, releases }: RunningStack, name: string, advice: string) {
  // The last successful deploy has one step for each service, with its image as "NAME@ID".
  const steps = releases.find(({ State }) => State === "deployed")?.Services ?? [];
  const hasRepository = name.includes("/");
  const step = steps.find(({ Image, IsBuilt }) => {
    const [named = "", id] = Image.split("@");
    return id !== undefined && isSameReference(named, name) && (IsBuilt || !hasRepository);
  });
  if (step === undefined && hasRepository) return undefined;
  if (step === undefined)
    throw failedPrecondition(`stack ${stack} has not built the image ${name} yet; ${advice}`);
  const spec = services.find(({ Spec }) => Spec.Name === step.Name)?.Spec;
  const architecture = spec?.TaskTemplate.Placement?.Platforms?.[0]?.Architecture ?? "";
  // There is no build cache key, because no build context was read.
  const image: BuiltImage = { id: step.Image.replace(/.*@/, ""), key: "", architecture };
  return { image, isDeployersBuild: step.IsDeployersBuild };
}
