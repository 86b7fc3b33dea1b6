import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import { invalidArgument } from "../../base/errors.ts";
import { parseBuildArgs } from "../../cli/build/build-flags.ts";
import { scopedName } from "../../project/names.ts";
import type { BuildOverrides } from "../../project/plan/build-flags.ts";
import { imageNameOf } from "../../project/plan/plan-builds.ts";
import type { BuiltStack } from "../../project/plan/resolve-images.ts";
import type { StackService } from "../../project/schema/stack-model.ts";
import type { BuildOutcome } from "../../project/variables/recorded/build-records.ts";

/** The flags of a deploy that apply to the services that it names, and not to their dependencies. */
export interface TargetFlags {
  /** False for `--no-cache`. */
  readonly cache?: boolean;
  readonly pull?: boolean;
  readonly buildArg?: readonly string[];
  readonly renewAnonVolumes?: boolean;
}

/** Throws INVALID_ARGUMENT. `build` is false for `--no-build`. */
export function buildOverridesOf(
  flags: TargetFlags & { readonly build?: boolean },
): BuildOverrides {
  const overrides = {
    ...(flags.cache === false && { no_cache: true }),
    ...(flags.pull && { pull: true }),
    ...(flags.buildArg && { args: parseBuildArgs(flags.buildArg) }),
  };
  if (flags.build !== false || Object.keys(overrides).length === 0) return overrides;
  throw invalidArgument("--no-build does not go with --build-arg, --no-cache or --pull");
}

/** The request fields for `--renew-anon-volumes`. The volumes of `dependencies` are not renewed. */
export function renewalOf(
  { renewAnonVolumes }: TargetFlags,
  dependencies: readonly string[],
): Pick<ReleaseRequestJson, "RenewVolumes" | "Dependencies"> {
  return renewAnonVolumes ? { RenewVolumes: true, Dependencies: dependencies } : {};
}

/**
 * Lists the services whose build was skipped because of `--no-build`. Maps all others, even those without a build, to
 * the names of their `--build-arg` flags. `targets` are the services that the flags apply to.
 */
export function buildOutcomeOf(
  stack: string,
  { model, images }: BuiltStack,
  targets: readonly StackService[],
  { args = {}, isSkipped }: BuildOverrides & { readonly isSkipped: boolean },
): Pick<BuildOutcome, "buildArgsByService" | "skippedServices"> {
  const targetImages = targets.map((target) => imageNameOf(stack, target));
  const buildArgsByService = new Map<string, string[]>();
  const skippedServices: string[] = [];
  for (const { name, fields } of model.services) {
    const fullName = scopedName(stack, name);
    const { image = "" } = fields;
    const comesFromBuild = images.has(image);
    const getsBuildArgs = comesFromBuild && targetImages.includes(image);
    if (isSkipped && comesFromBuild) skippedServices.push(fullName);
    else buildArgsByService.set(fullName, getsBuildArgs ? Object.keys(args) : []);
  }
  return { buildArgsByService, skippedServices };
}
