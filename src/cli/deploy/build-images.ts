import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { sentDockerfile } from "../../rest/wire/build.ts";
import { secretsHeaders } from "../build/build-call.ts";
import { sendBuild } from "../build/send-build.ts";
import type { BuiltImage } from "../compose/deploy/resolve-images.ts";
import type { StackModel } from "../compose/stack-model.ts";
import { readFlagBytes } from "../input/flag-file.ts";
import type { Session } from "../session.ts";
import { baseNames, buildsImage, inRounds } from "./build-order.ts";
import { type PlannedBuild, planBuilds, withImageNames } from "./plan-builds.ts";

/** Of a build whose output is not shown, so many lines are kept for its error. */
const keptLines = 20;

export interface BuildFlags {
  /** False runs all steps again. */
  readonly cache?: boolean;
  readonly pull?: boolean;
  readonly quiet?: boolean;
  readonly dryRun?: boolean;
}

export interface BuiltStack {
  /** Each of its services has an image. */
  readonly model: StackModel;
  /** By the names of images in the model. */
  readonly images: ReadonlyMap<string, BuiltImage>;
}

/** Builds the images of a stack on the daemon, each after its base images. If one build fails, the others are ended. */
export async function buildImages(
  session: Session,
  stack: string,
  written: StackModel,
  flags: BuildFlags,
  parallelMax = 0,
): Promise<BuiltStack> {
  const builds = planBuilds(stack, written);
  const bases = await basesOf(builds);
  const results = new Map<PlannedBuild | undefined, BuiltImage | undefined>();
  const failed = new AbortController();
  const interrupted = AbortSignal.any([session.interrupted, failed.signal]);
  const build = async (planned: PlannedBuild) => {
    // A dry run has not made the base image, so the daemon would look for it in a registry.
    if (bases.get(planned)?.some((base) => results.get(base)?.id === "")) {
      session.print(`The image ${planned.images[0]} would be built.`);
      return { id: "", key: "", architecture: "" };
    }
    try {
      return await buildOne({ ...session, interrupted }, stack, planned, written, flags);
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
  const model = withImageNames(stack, written);
  const images = new Map<string, BuiltImage>();
  // A service without a build may name an image that another one builds.
  for (const { image = "" } of model.services.map(({ fields }) => fields)) {
    const result = results.get(builds.find((one) => buildsImage(one, image)));
    if (result !== undefined) images.set(image, result);
  }
  return { model, images };
}

/** For each build, those that make its base images. */
async function basesOf(
  builds: readonly PlannedBuild[],
): Promise<Map<PlannedBuild, PlannedBuild[]>> {
  const bases = new Map<PlannedBuild, PlannedBuild[]>();
  for (const planned of builds) {
    // The build itself reports a missing Dockerfile.
    const text = await dockerfileOf(planned).then(String, () => "");
    const names = baseNames(text, planned.settings.args);
    bases.set(
      planned,
      builds.filter((other) => names.some((name) => buildsImage(other, name))),
    );
  }
  return bases;
}

async function dockerfileOf({ settings }: PlannedBuild): Promise<Buffer> {
  const { context = ".", dockerfile = "Dockerfile", dockerfile_inline: inline } = settings;
  return inline
    ? Buffer.from(inline)
    : await readFlagBytes("dockerfile", resolve(context, dockerfile));
}

async function buildOne(
  session: Session,
  stack: string,
  planned: PlannedBuild,
  { secrets }: StackModel,
  flags: BuildFlags,
): Promise<BuiltImage> {
  const { context = ".", dockerfile = "Dockerfile", dockerfile_inline: inline } = planned.settings;
  if ((await stat(context).catch(() => undefined))?.isDirectory() !== true) {
    throw new ClusterError("INVALID_ARGUMENT", `its context ${context} is not a folder`);
  }
  const contents = (planned.settings.secrets ?? []).map(
    ({ source = "", target = source }) =>
      [target, secrets[source]?.data ?? Buffer.alloc(0)] as const,
  );
  const call = {
    query: queryOf(stack, planned, flags),
    headers: await secretsHeaders(contents),
    directory: context,
    dockerfilePath: inline ? undefined : resolve(context, dockerfile),
    dockerfile: await dockerfileOf(planned),
  };
  const output = new OutputLines(
    flags.quiet
      ? undefined
      : (line) => session.print(`${[...new Set(planned.images)].join(", ")} | ${line}`),
  );
  const aux = await sendBuild(session, call, (text) => output.add(text)).catch((error: unknown) => {
    throw new Error(`${errorMessage(error)}${output.unshown()}`, { cause: error });
  });
  if (aux === undefined) throw new Error("the daemon has ended the build without an image");
  if (aux.ID === "") session.print(`The image ${planned.images[0]} would be built.`);
  return { id: aux.ID, key: aux.BuildKey ?? "", architecture: aux.Architecture ?? "" };
}

function queryOf(
  stack: string,
  { images, settings }: PlannedBuild,
  flags: BuildFlags,
): URLSearchParams {
  const query = new URLSearchParams({
    stack,
    dryRun: String(flags.dryRun === true),
    dockerfile: sentDockerfile,
    buildargs: JSON.stringify(settings.args ?? {}),
    labels: JSON.stringify(settings.labels ?? {}),
    target: settings.target ?? "",
    platform: settings.platforms?.[0] ?? "",
    networkmode: settings.network ?? "",
    shmsize: String(settings.shm_size ?? 0),
    nocache: String(flags.cache === false || settings.no_cache === true),
    pull: String(flags.pull === true || settings.pull === true),
  });
  for (const name of new Set([...images, ...(settings.tags ?? [])])) query.append("t", name);
  for (const host of settings.extra_hosts ?? [])
    query.append("extrahosts", host.replace(/: +/, ":"));
  return query;
}

/** Splits the output of a build into lines, which are shown or else kept. */
class OutputLines {
  readonly #show: ((line: string) => void) | undefined;
  #kept: string[] = [];

  constructor(show: ((line: string) => void) | undefined) {
    this.#show = show;
  }

  add(text: string): void {
    // Several builds share the terminal, so none may move its cursor.
    const lines = stripVTControlCharacters(text)
      .split(/[\r\n]+/)
      .filter((line) => line.trim() !== "");
    if (this.#show === undefined) this.#kept = [...this.#kept, ...lines].slice(-keptLines);
    else for (const line of lines) this.#show(line);
  }

  unshown(): string {
    return this.#kept.length === 0 ? "" : `\nits last lines:\n${this.#kept.join("\n")}`;
  }
}
