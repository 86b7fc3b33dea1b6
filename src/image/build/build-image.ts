import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { ClusterError } from "../../base/errors.ts";
import type { BuildRequest } from "../../model/images/build-request.ts";
import type { Image } from "../image.ts";
import { familiarTag, parseReference } from "../reference.ts";
import { type BaseImageDeps, platformArgs, resolveImages, resultPlatform } from "./base-images.ts";
import { BuildContext } from "./build-context.ts";
import { type BuildEnvironment, buildFlags } from "./buildah/build-flags.ts";
import { BuildOutput } from "./buildah/build-output.ts";
import { type Exchange, type GivenImage, giveImage } from "./buildah/give-image.ts";
import { runtimeWrapper } from "./buildah/runtime-wrapper.ts";
import { takeImage } from "./buildah/take-image.ts";
import { argumentKeys } from "./dockerfile/argument-keys.ts";
import { checkSyntax, isAtLeast } from "./dockerfile/check-syntax.ts";
import { parseDockerfile } from "./dockerfile/instructions.ts";
import { planStages, type Source, type Step } from "./dockerfile/plan-stages.ts";
import { rewriteDockerfile } from "./dockerfile/rewrite.ts";
import { emptyContext, withWorkdirSteps } from "./dockerfile/workdir-steps.ts";
import { digestMounts, mountAwareVersion } from "./mount-digests.ts";

/** What one build works with. `cwd` and `runFolder` are empty folders, which the caller removes afterwards. */
export type BuildDeps = Exchange & BaseImageDeps & BuildEnvironment;

/**
 * Builds an image from the tar archive of a context, and adds it to the store. Before any output, it throws
 * INVALID_ARGUMENT for a wrong request or Dockerfile and FAILED_PRECONDITION without buildah. Later it throws ABORTED
 * when a step fails, and the errors of a pull.
 */
export async function buildImage(
  request: BuildRequest,
  archive: Readable,
  deps: BuildDeps,
): Promise<Image> {
  const { buildah, onOutput, runFolder, network } = deps;
  const tags = [...new Set(request.tags.map(checkedTag))];
  const predefined = platformArgs(request.platform);
  const version = await buildah.version();
  const context = await BuildContext.unpack(archive, join(deps.cwd, "context"));
  const dockerfile = parseDockerfile(await context.dockerfile(request.dockerfile));
  if (request.isDockerfileAdded) await rm(join(context.folder, request.dockerfile));
  for (const instruction of dockerfile.instructions) checkSyntax(instruction, version);
  const written = planStages(dockerfile.instructions, { ...request, predefined });

  const bases = await resolveImages(written, request, deps);
  const given = new Map<Source, GivenImage>();
  for (const [source, base] of bases) given.set(source, await giveImage(base, deps));
  const ofBases = (read: (base: GivenImage) => string) =>
    new Map([...given].map(([source, base]) => [source, read(base)]));
  const plan = withWorkdirSteps(
    written,
    ofBases(({ original }) => original.config.user),
  );
  const imageIds = ofBases(({ id }) => id);
  const inputs = JSON.stringify([
    dockerfile,
    [...imageIds.values()],
    request.buildArgs,
    predefined,
  ]);
  const mountDigests = isAtLeast(version, mountAwareVersion)
    ? new Map<Step, string>()
    : await digestMounts(plan, context, inputs);
  const workingDirs = ofBases(({ original }) => original.config.workingDir);
  const files = {
    Dockerfile: rewriteDockerfile(plan, {
      ...dockerfile,
      imageIds,
      workingDirs,
      mountDigests,
      argumentKeys: argumentKeys(plan, { ...predefined, ...request.buildArgs }),
    }),
    ignore: (await context.text(".dockerignore")) ?? "",
    runtime: runtimeWrapper(deps.remapCommand),
    hosts: network.hosts,
    "resolv.conf": network.resolvConf,
  };
  await mkdir(join(runFolder, "contexts", emptyContext), { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(join(runFolder, name), text);
  for (const [id, bytes] of request.secrets)
    await writeFile(join(runFolder, `secret-${id}`), bytes);

  const output = new BuildOutput(plan);
  const target = request.platform === "" ? [] : [`--platform=${predefined["TARGETPLATFORM"]}`];
  const args = ["build", ...buildFlags(request, deps), ...target, context.folder];
  const exitCode = await buildah.stream(args, deps, (text) => onOutput(output.translate(text)));
  if (exitCode !== 0) throw output.failure();
  const platform = resultPlatform(plan, bases, request.platform);
  return await takeImage(
    output.imageId(),
    [...given.values()],
    { tags, labels: request.labels, platform },
    deps,
  );
}

function checkedTag(text: string): string {
  const reference = parseReference(text);
  if (reference.digest === undefined) return familiarTag(reference);
  throw new ClusterError("INVALID_ARGUMENT", "build tag cannot contain a digest");
}
