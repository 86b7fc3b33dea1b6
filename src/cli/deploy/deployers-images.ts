import { deployerKeyMark } from "../../api/wire/build.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { imageLabel } from "../../project/names.ts";
import type { BuiltImage } from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { patiently } from "../patiently.ts";
import { makePlan } from "../plan/make-plan.ts";
import type { Session } from "../session.ts";
import { type BuildFlags, buildImages } from "./build-images.ts";

/**
 * The images of deployers that an administrator need not build again: those of the same inputs whose services all stay as
 * they run. Their keys keep the mark, so that no later deploy trusts them.
 */
export async function deployersImages(
  session: Session,
  { stack, releases }: { readonly stack: string; readonly releases: readonly ReleaseJson[] },
  model: StackModel,
  flags: BuildFlags,
  options: Parameters<typeof buildImages>[4],
): Promise<Map<string, BuiltImage>> {
  const kept = new Map<string, BuiltImage>();
  const released = releases.find(({ State }) => State === "deployed")?.Services ?? [];
  const theirs = released.flatMap(({ Image, IsDeployersBuild }) => (IsDeployersBuild ? Image : []));
  if (theirs.length === 0) return kept;
  const trial = { ...flags, dryRun: true, ofDeployers: true };
  // The real builds will say why this fails.
  const found = await buildImages(session, stack, model, trial, options).catch(() => undefined);
  if (found === undefined) return kept;
  const { services } = await patiently(session, () =>
    makePlan(session, stack, found.model, "never", found.images),
  );
  for (const [name, image] of found.images) {
    const stays = services
      .filter(({ spec }) => spec.Labels[imageLabel] === name)
      .every(({ present, changes }) => present !== undefined && changes.length === 0);
    if (stays && theirs.includes(`${name}@${image.id}`))
      kept.set(name, { ...image, key: deployerKeyMark + image.key });
  }
  return kept;
}
