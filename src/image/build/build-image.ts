import { mkdir, rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import type { BuildRequest, BuildSource } from "../../model/images/build-request.ts";
import type { Image } from "../image.ts";
import { familiarTag, parseReference } from "../reference.ts";
import { type BaseImageDeps, platformArgs, resolveImages, resultPlatform } from "./base-images.ts";
import { BuildContext } from "./build-context.ts";
import { type BuildEnvironment, type BuildNetwork, buildFlags } from "./buildah/build-flags.ts";
import { BuildOutput } from "./buildah/build-output.ts";
import { type Exchange, type GivenImage, giveImage } from "./buildah/give-image.ts";
import { triggersOfImage } from "./buildah/image-configs.ts";
import { runtimeWrapper } from "./buildah/runtime-wrapper.ts";
import { takeImage } from "./buildah/take-image.ts";
import { checkWildcards } from "./check-wildcards.ts";
import { buildKeyOf, type DeployImages, markReleaseTags, takeKnownImage } from "./deploy-builds.ts";
import { argumentKeys } from "./dockerfile/argument-keys.ts";
import { checkSyntax } from "./dockerfile/check-syntax.ts";
import { contextPaths } from "./dockerfile/context-paths.ts";
import { parseDockerfile } from "./dockerfile/instructions.ts";
import { splitLastSettings } from "./dockerfile/last-settings.ts";
import { withPlainSteps } from "./dockerfile/plain-steps.ts";
import { planStages, type Source } from "./dockerfile/plan-stages.ts";
import { ownContext, rewriteDockerfile } from "./dockerfile/rewrite.ts";
import { withTriggerSteps } from "./dockerfile/triggers.ts";
import { emptyContext, withWorkdirSteps } from "./dockerfile/workdir-steps.ts";
import { digestInputs } from "./input-digests.ts";
import { withLimits } from "./limited-builds.ts";
import { withMountedStagesClosed, withRenewals } from "./renewals.ts";
import { writeSecrets } from "./write-secrets.ts";

/** What one build works with. `cwd` and `runFolder` are empty folders of the same name, which the caller removes afterwards. */
export type BuildDeps = Exchange &
  Omit<BaseImageDeps, "login"> &
  Omit<BuildEnvironment, "network"> & {
    readonly images: DeployImages;
    /** Called at most once, and only if a step will run. */
    readonly openNetwork: () => Promise<BuildNetwork>;
    /** Called when no step needs the network any more. */
    readonly onStepsDone: () => void;
  };

/**
 * Builds an image, and adds it to the store. Before any output, it throws INVALID_ARGUMENT for a wrong request or
 * Dockerfile and FAILED_PRECONDITION without buildah. Later it throws ABORTED when a step fails, and the errors of a
 * pull.
 */
export async function buildImage(
  request: BuildRequest,
  source: BuildSource,
  deps: BuildDeps,
): Promise<Pick<Image, "id">> {
  const { buildah, onOutput, cwd, runFolder } = deps;
  const tags = [...new Set(request.tags.map(checkedTag))];
  const options = { ...request, predefined: platformArgs(request.platform) };
  const version = await buildah.version();
  const { text, fetchContext } = await readDockerfile(request, source, deps);
  const { instructions, escapeCharacter } = parseDockerfile(text);
  for (const instruction of instructions) checkSyntax(instruction, version);
  const written = planStages(instructions, options);

  const bases = await resolveImages(written, request, { ...deps, login: source.login });
  const given = new Map<Source, GivenImage>();
  for (const [name, base] of bases) given.set(name, await giveImage(base, deps));
  const ofBases = <T>(read: (image: Image, id: string) => T) =>
    new Map([...given].map(([name, { original, id }]) => [name, read(original, id)]));
  const plain = withPlainSteps(
    withTriggerSteps(written, ofBases(triggersOfImage), version),
    options,
    ofBases(({ config }) => config.env),
  );
  const steps = plain.stages.flatMap((stage) => stage.steps);
  const secretIds = await writeSecrets(steps, source, runFolder);
  const context = await fetchContext(contextPaths(steps));
  await checkWildcards(steps, context.folder, version);
  const allowed = request.limitedTo ? withLimits(plain, request.limitedTo) : plain;

  const { deploy } = request;
  const baseIds = [...ofBases(({ id }) => id).values()];
  const key = deploy
    ? await buildKeyOf(request, steps, context, [text, baseIds, options.predefined])
    : "";
  if (deploy) {
    const knownId = await takeKnownImage(deploy, request.noCache ? "" : key, tags, deps.images);
    if (knownId !== "" || deploy.isDryRun) return { id: knownId };
    await markReleaseTags(deploy, deps.images);
  }

  const renewed = await withRenewals(
    allowed,
    request,
    join(buildah.folder, "renewals"),
    basename(cwd),
  );
  const whole = withWorkdirSteps(
    withMountedStagesClosed(renewed),
    ofBases(({ config }) => config.user),
  );
  const { rest: plan, last } = splitLastSettings(whole);
  const imageIds = ofBases((_, id) => id);
  const values = { ...options.predefined, ...request.buildArgs };
  const dockerfile = rewriteDockerfile(plan, {
    escapeCharacter,
    imageIds,
    workingDirs: ofBases(({ config }) => config.workingDir),
    inputDigests: await digestInputs(
      plan,
      context,
      JSON.stringify([plan, [...imageIds.values()], values]),
    ),
    argumentKeys: argumentKeys(plan, values),
    hasSetId: await context.hasSetId(),
  });
  const hasRun = plan.stages.some(({ steps }) => steps.some(({ keyword }) => keyword === "RUN"));
  const place = { ...deps, network: hasRun ? await deps.openNetwork() : undefined };
  await writeRunFolder(dockerfile, place);

  const output = new BuildOutput(whole);
  const target =
    request.platform === "" ? [] : [`--platform=${options.predefined["TARGETPLATFORM"]}`];
  const contexts = [`--build-context=${ownContext}=${context.folder}`, context.folder];
  const exitCode = await buildah.stream(
    ["build", ...buildFlags(request, secretIds, place), ...target, ...contexts],
    { ...deps, script: join(runFolder, "runtime") },
    (part) => onOutput(output.translate(part)),
  );
  if (exitCode !== 0) throw output.failure();
  deps.onStepsDone();
  const id = output.imageId();
  for (const step of last) await onOutput(output.title(step));
  const platform = resultPlatform(plan, bases, request.platform);
  deploy?.onResult({ key, architecture: platform.architecture });
  const image = await takeImage(
    id,
    [...given.values()],
    { tags, labels: request.labels, platform, last },
    deps,
  );
  if (last.length > 0) await onOutput(` ---> ${image.id.replace("sha256:", "").slice(0, 12)}\n`);
  return image;
}

// A client that has sent its Dockerfile apart is later asked only for the paths that the build reads.
async function readDockerfile(
  { dockerfile: path, isDockerfileAdded }: BuildRequest,
  source: BuildSource,
  { cwd, images }: BuildDeps,
): Promise<{ text: string; fetchContext(paths: readonly string[]): Promise<BuildContext> }> {
  const fetchContext = async (paths: readonly string[]) =>
    await BuildContext.unpack(
      await source.archive(paths),
      join(cwd, "context"),
      images.content.thread,
    );
  if (source.dockerfile !== undefined) return { text: source.dockerfile, fetchContext };
  const context = await fetchContext(["."]);
  const text = await context.dockerfile(path);
  if (isDockerfileAdded) await rm(join(context.folder, path));
  else await context.dropIgnored(path);
  return { text, fetchContext: async () => context };
}

async function writeRunFolder(
  dockerfile: string,
  { cwd, runFolder, network, remapCommand }: BuildDeps & BuildEnvironment,
): Promise<void> {
  const files = {
    Dockerfile: dockerfile,
    ignore: "",
    hosts: network?.hosts ?? "",
    "resolv.conf": network?.resolvConf ?? "",
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(runFolder, name), text);
  await mkdir(join(runFolder, "contexts", emptyContext), { recursive: true });
  const wrapper = runtimeWrapper({ remapCommand, buildName: basename(cwd) });
  await writeFile(join(runFolder, "runtime"), wrapper, { mode: 0o700 });
}

function checkedTag(text: string): string {
  const reference = parseReference(text);
  if (reference.digest === undefined) return familiarTag(reference);
  throw new ClusterError("INVALID_ARGUMENT", "build tag cannot contain a digest");
}
