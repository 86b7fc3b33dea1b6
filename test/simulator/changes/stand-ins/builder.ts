import { createHash } from "node:crypto";
import { platformOf } from "../../../../src/builder/bases/base-images.ts";
import { type DeployDeps, deployKeyOf } from "../../../../src/builder/deploys/deploy-builds.ts";
import { planBuild } from "../../../../src/builder/dockerfile/plan-build.ts";
import type * as real from "../../../../src/operations/build/send-build.ts";
import {
  readBuildRequest,
  readCredentials,
} from "../../../../src/rest/translate/images/build-request.ts";
import type { Values } from "../../../support/changes/project.ts";

interface Image {
  readonly id: string;
  /** The number in its Dockerfile as CODE, its build arguments, and the secret BUILD_TOKEN. */
  readonly content: Values;
}

/** By ID, by tag, and by "STACK KEY". */
export const builtImages = new Map<string, Image>();
/** The folders of the builds that were requested with `--pull` or `--no-cache`. */
export const forcedBuilds = new Set<string>();

/** Builds are reproducible, and have no cache of steps. The product's build key decides whether one is skipped. */
export const sendBuild: typeof real.sendBuild = async (_, call) => {
  const [request, dockerfile] = [readBuildRequest(call), String(call.dockerfile)];
  const { secret } = readCredentials(call.headers);
  const plan = await planBuild(dockerfile, {
    ...request,
    buildPlatform: platformOf(""),
    targetPlatform: undefined,
    contexts: new Map(),
    resolveImage: async (id) => ({
      id,
      rawConfig: { ...platformOf(""), rootfs: { type: "layers", diff_ids: [] } },
    }),
  });
  // These Dockerfiles copy nothing, so the key needs no files.
  const key = await deployKeyOf(plan, [], {
    request,
    inputs: { dockerfile, secret },
  } as DeployDeps);
  const cacheKey = `${call.query.get("stack")} ${key}`;
  if (request.pull || request.noCache) forcedBuilds.add(call.directory);
  let image = request.noCache ? undefined : builtImages.get(cacheKey);
  if (call.query.get("dryRun") !== "true") {
    image ??= build(dockerfile, request.buildArgs, await secret("BUILD_TOKEN"));
    for (const name of [image.id, cacheKey, ...request.tags]) builtImages.set(name, image);
  }
  return { ID: image?.id ?? "", BuildKey: `${key}:base` };
};

function build(dockerfile: string, args: Values, token: Uint8Array | undefined): Image {
  const content = {
    CODE: /\d+/.exec(dockerfile)?.[0] ?? "",
    ...Object.fromEntries(
      Object.entries(args).filter(([name]) => dockerfile.includes(`ARG ${name}`)),
    ),
    ...(token && { BUILD_TOKEN: String(Buffer.from(token)) }),
  };
  const digest = createHash("sha256")
    .update(JSON.stringify([dockerfile, content]))
    .digest("hex");
  return { id: `sha256:${digest}`, content };
}
