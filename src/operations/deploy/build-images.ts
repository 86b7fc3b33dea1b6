import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { sentDockerfile } from "../../api/wire/build.ts";
import { imageContextPrefix } from "../../api/wire/build-session.ts";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { errorMessage, invalidArgument } from "../../base/errors.ts";
import { readFlagBytes } from "../../base/flag-file.ts";
import { baseNames, buildsImage, inRounds } from "../../project/plan/build-order.ts";
import {
  baseServiceOf,
  type PlannedBuild,
  planBuilds,
  withImageNames,
} from "../../project/plan/plan-builds.ts";
import type { BuiltImage, BuiltStack } from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { secretsHeaders } from "../build/build-headers.ts";
import { findDockerfile } from "../build/context-files.ts";
import { type BuildCall, sendBuild } from "../build/send-build.ts";
import { buildAsClone } from "../checkout/build-as-clone.ts";
import type { BuildFiles } from "../checkout/build-files.ts";
import { notice, type OperationSession } from "../session.ts";
import { OutputLines } from "./output-lines.ts";

/** A line of a build's output, with stored values masked. */
export interface BuildOutput {
  readonly kind: "build-output";
  readonly images: readonly string[];
  readonly line: string;
}

export interface BuildOptions {
  /** Emits no output. The error of a failed build then ends with its last lines. */
  readonly quiet?: boolean;
  readonly dryRun?: boolean;
  /** Lets a dry run also match running images that were built by deployers (non-admin users). */
  readonly includeDeployerBuilds?: boolean;
}

export interface BuildInputs {
  /** The maximum number of concurrent builds. 0 means no limit. */
  readonly parallelMax?: number;
  /** The full project, when only some of its services are deployed. */
  readonly whole?: StackModel;
  /** The git-ignored files that builds read, such as .env. The cluster stores them for checkouts that lack them. */
  readonly files?: BuildFiles | undefined;
  /** Running images, built by deployers, that an administrator's deploy may reuse without a build. */
  readonly reusable?: BuiltStack["images"];
}

/** Builds a stack's images on the daemon, base images first. If one build fails, the others are cancelled. */
export async function buildImages(
  session: OperationSession<BuildOutput>,
  stack: string,
  sourceModel: StackModel,
  options: BuildOptions,
  { parallelMax = 0, whole = sourceModel, files, reusable }: BuildInputs = {},
): Promise<BuiltStack> {
  const baseImages = await readBaseImages(whole);
  const builds = planBuilds(stack, sourceModel, whole, baseImages);
  const bases = basesOf(stack, builds, baseImages);
  const results = new Map<PlannedBuild, BuiltImage | undefined>();
  const failed = new AbortController();
  const interrupted = AbortSignal.any([session.interrupted, failed.signal]);
  const needed = new Set(
    builds.filter(({ images }) => !images.every((name) => reusable?.has(name))),
  );
  // An administrator's build must not trust a deployer's image as its base, so also build the bases of needed builds.
  for (const planned of needed) for (const base of bases.get(planned) ?? []) needed.add(base);
  const build = async (planned: PlannedBuild) => {
    if (!needed.has(planned)) return reusable?.get(planned.images[0] ?? "");
    // An empty ID means that a dry run skipped the base image's build. The daemon would look for it in a registry.
    if (bases.get(planned)?.some((base) => results.get(base)?.id === "")) {
      session.emit(notice(`The image ${planned.images[0]} would be built.`));
      return { id: "", key: "", architecture: "" };
    }
    try {
      const contexts = contextsOf(stack, planned, results);
      const isBase = [...bases.values()].flat().includes(planned);
      return await buildOne(
        { ...session, interrupted },
        stack,
        { ...planned, contexts, files, isBase },
        whole,
        options,
      );
    } catch (cause) {
      const why = session.interrupted.aborted ? "it was interrupted" : errorMessage(cause);
      const message = `the build of ${planned.services.join(" and ")} failed, so nothing was deployed: ${why}`;
      failed.abort(new Error(message, { cause }));
      return undefined;
    }
  };
  const limit = parallelMax >= 1 ? Math.min(parallelMax, builds.length) : builds.length;
  for (const round of inRounds(bases))
    await forEachLimited(round, limit, async (planned) => {
      if (!failed.signal.aborted) results.set(planned, await build(planned));
    });
  failed.signal.throwIfAborted();
  const model = withImageNames(stack, sourceModel);
  const images = new Map<string, BuiltImage>();
  // A service without a build may name an image that another one builds.
  for (const { image = "" } of model.services.map(({ fields }) => fields)) {
    const planned = builds.find((candidate) => buildsImage(candidate, image));
    const result = planned === undefined ? undefined : results.get(planned);
    if (result !== undefined) images.set(image, result);
  }
  return { model, images };
}

/** The base images and image contexts of each service's build. */
async function readBaseImages({ services }: StackModel): Promise<Map<string, string[]>> {
  const images = new Map<string, string[]>();
  for (const { name, build: settings } of services) {
    if (settings === undefined) continue;
    // The build itself reports a missing Dockerfile.
    const text = await readDockerfile({ settings }).then(String, () => "");
    const { args, additional_contexts: contexts = {} } = settings;
    images.set(name, [
      ...baseNames(text, args).filter((image) => !Object.hasOwn(contexts, image)),
      ...Object.values(contexts).flatMap((value) => value.split(imageContextPrefix)[1] ?? []),
    ]);
  }
  return images;
}

/** Maps each build to the builds that produce its base images. */
function basesOf(
  stack: string,
  builds: readonly PlannedBuild[],
  baseImages: ReadonlyMap<string, readonly string[]>,
): Map<PlannedBuild, PlannedBuild[]> {
  const bases = new Map<PlannedBuild, PlannedBuild[]>();
  for (const planned of builds) {
    const names = planned.services.flatMap((service) => baseImages.get(service) ?? []);
    const values = Object.values(planned.settings.additional_contexts ?? {});
    const services = values.flatMap((value) => baseServiceOf(stack, value) ?? []);
    bases.set(
      planned,
      builds.filter(
        (other) =>
          names.some((name) => buildsImage(other, name)) ||
          services.some((name) => other.services.includes(name)),
      ),
    );
  }
  return bases;
}

// Pins another service's image by ID, because a concurrent deploy may move its tag.
function contextsOf(
  stack: string,
  { settings }: PlannedBuild,
  results: ReadonlyMap<PlannedBuild, BuiltImage | undefined>,
): Map<string, string> {
  const entries = Object.entries(settings.additional_contexts ?? {}).map(([name, value]) => {
    const service = baseServiceOf(stack, value) ?? "";
    const [base, image] = [...results].find(([build]) => build.services.includes(service)) ?? [];
    return [name, base ? `${imageContextPrefix}${base.images[0]}@${image?.id}` : value] as const;
  });
  return new Map(entries);
}

export async function readDockerfile({
  settings,
}: Pick<PlannedBuild, "settings">): Promise<Buffer> {
  const { context = ".", dockerfile = "Dockerfile", dockerfile_inline: inline } = settings;
  return inline
    ? Buffer.from(inline)
    : await readFlagBytes("dockerfile", findDockerfile(resolve(context, dockerfile)));
}

async function buildOne(
  session: OperationSession<BuildOutput>,
  stack: string,
  planned: PlannedBuild &
    Pick<BuildCall, "contexts"> & { files: BuildFiles | undefined; isBase: boolean },
  { secrets }: StackModel,
  options: BuildOptions,
): Promise<BuiltImage> {
  const { context = ".", dockerfile = "Dockerfile", dockerfile_inline: inline } = planned.settings;
  if ((await stat(context).catch(() => undefined))?.isDirectory() !== true) {
    throw invalidArgument(`its context ${context} is not a folder`);
  }
  const secretContents = (planned.settings.secrets ?? []).map(
    ({ source = "", target = source }) =>
      [target, secrets[source]?.data ?? Buffer.alloc(0)] as const,
  );
  const call = {
    query: buildQueryOf(stack, planned, options),
    headers: await secretsHeaders(secretContents),
    directory: context,
    dockerfilePath: inline ? undefined : findDockerfile(resolve(context, dockerfile)),
    dockerfile: await readDockerfile(planned),
    contexts: planned.contexts,
    ssh: Object.entries(planned.settings.ssh ?? {}).map(([id, path]) =>
      path ? `${id}=${path}` : id,
    ),
  };
  const mask = (text: string) => session.masks?.data(text) ?? text;
  const images = [...new Set(planned.images)].map(mask);
  const output = new OutputLines(
    options.quiet
      ? undefined
      : (line) => session.emit({ kind: "build-output", images, line: mask(line) }),
  );
  const send = async (request: BuildCall) => {
    const result = await sendBuild(session, request, (text) => output.add(text)).catch(
      (error: unknown) => {
        throw new Error(`${errorMessage(error)}${output.bufferedTail()}`, { cause: error });
      },
    );
    if (result === undefined) throw new Error("the daemon has ended the build without an image");
    return result;
  };
  const { files, isBase } = planned;
  // `buildAsClone` computes the cache key as for a clean git clone, so that all checkouts of a commit share one image.
  const metadata = await (files ? buildAsClone(call, { files, isBase, send }) : send(call));
  if (metadata.ID === "") session.emit(notice(`The image ${planned.images[0]} would be built.`));
  return {
    id: metadata.ID,
    key: metadata.BuildKey ?? "",
    architecture: metadata.Architecture ?? "",
  };
}

/** The query parameters of a build request. */
export function buildQueryOf(
  stack: string,
  { images, settings }: PlannedBuild,
  options: BuildOptions,
): URLSearchParams {
  const query = new URLSearchParams({
    stack,
    dryRun: String(options.dryRun === true),
    ...(options.includeDeployerBuilds && { ofDeployers: "true" }),
    dockerfile: sentDockerfile,
    buildargs: JSON.stringify(settings.args ?? {}),
    labels: JSON.stringify(settings.labels ?? {}),
    target: settings.target ?? "",
    platform: settings.platforms?.[0] ?? "",
    networkmode: settings.network ?? "",
    shmsize: String(settings.shm_size ?? 0),
    nocache: String(settings.no_cache === true),
    pull: String(settings.pull === true),
  });
  for (const name of new Set([...images, ...(settings.tags ?? [])])) query.append("t", name);
  for (const host of settings.extra_hosts ?? [])
    query.append("extrahosts", host.replace(/: +/, ":"));
  return query;
}
