import { routesLabel } from "../../api/syntax/service-labels.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import type { ReviewOptions } from "../../operations/guard/review-findings.ts";
import { scaleServices } from "../../operations/services/scale-services.ts";
import { createService, updateService } from "../../operations/services/write-service.ts";
import { invalid, parseCount } from "../../project/values/values.ts";
import { withClientValue } from "../input/items.ts";
import type { Session } from "../session.ts";
import { specOfFlags } from "./create-spec.ts";
import {
  configReference,
  type FileReferences,
  parseFileRequest,
  secretReference,
} from "./file-references.ts";
import type { ServiceFlags } from "./flags.ts";
import { checkDaemonHasFlags, withSeccompFiles } from "./privilege-flags.ts";
import { unusedRemovals } from "./removals.ts";
import { resolveRemovals } from "./resolve-removals.ts";
import { showingServices } from "./service-events.ts";
import { parseSwap } from "./swap-flags.ts";
import { updatedSpec } from "./update-spec.ts";

/** Runs `service create`. */
export async function runCreate(
  session: Session,
  image: string,
  args: readonly string[],
  flags: ServiceFlags,
): Promise<void> {
  const env = [...(await readEnvFiles(flags.envFile ?? [])), ...(flags.env ?? [])].map((text) =>
    withClientValue(text, process.env),
  );
  const securityOpt = await withSeccompFiles("--security-opt", flags.securityOpt);
  const resolvedFlags = {
    ...flags,
    ...defined({ securityOpt }),
    ...(env.length === 0 ? {} : { env }),
  };
  // The first call only checks the flags, so that mistakes are reported before any request.
  specOfFlags(image, args, resolvedFlags);
  const files = await resolveFiles(session, "", flags.secret, flags.config);
  await checkDaemonHasFlags(session.client, flags);
  await createService(
    showingServices(session),
    specOfFlags(image, args, resolvedFlags, files),
    flags,
  );
}

/** Runs `service update`. */
export async function runUpdate(
  session: Session,
  name: string,
  flags: ServiceFlags,
): Promise<void> {
  checkUpdate(flags);
  const securityOptAdd = await withSeccompFiles("--security-opt-add", flags.securityOptAdd);
  const envAdd = flags.envAdd?.map((text) => withClientValue(text, process.env));
  await checkDaemonHasFlags(session.client, flags);
  const files = await resolveFiles(session, "-add", flags.secretAdd, flags.configAdd);
  const change = async (spec: ServiceSpecJson) => {
    const resolvedFlags = {
      ...flags,
      ...defined({ envAdd, securityOptAdd }),
      ...(await resolveRemovals(session, spec, flags)),
    };
    for (const warning of unusedRemovals(spec, resolvedFlags)) session.warn(warning);
    return updatedSpec(spec, resolvedFlags, files);
  };
  await updateService(showingServices(session), name, change, {
    ...flags,
    setsImage: flags.image !== undefined,
    review: intendedLosses(flags),
  });
}

/** Runs `service scale`, such as `service scale web=3 api=2`. */
export async function runScale(
  session: Session,
  pairs: readonly string[],
  flags: ServiceFlags,
): Promise<void> {
  const targets = pairs.map((pair) => {
    const [name = "", count = "", ...extra] = pair.split("=");
    if (name === "" || count === "" || extra.length > 0)
      throw invalid("scale", pair, "SERVICE=REPLICAS");
    return { name, replicas: parseCount("scale", count) };
  });
  await scaleServices(showingServices(session), targets, flags);
}

/** Tells the change guard which losses these flags explicitly ask for. */
function intendedLosses({
  replicas,
  labelRm,
  labelAdd,
  routeRm,
  mountRm,
  mountAdd,
  image,
}: ServiceFlags): ReviewOptions {
  const removesLabel = labelRm?.includes(routesLabel);
  const replacesLabel = labelAdd?.some((text) => text.startsWith(`${routesLabel}=`));
  return {
    requested: [
      ...(replicas === undefined ? [] : ["last-task" as const]),
      ...(removesLabel ? ["route" as const] : []),
      // Moving or replacing a mount does not say that its data may be lost.
      ...(mountRm && !mountAdd && image === undefined ? ["data" as const] : []),
    ],
    ignored: routeRm && !removesLabel && !replacesLabel ? ["route"] : [],
  };
}

// Reports mistakes that do not depend on the service before any request is sent.
function checkUpdate(flags: ServiceFlags): void {
  const { replicas, maxConcurrent, memorySwap, ...others } = flags;
  if (replicas !== undefined) parseCount("--replicas", replicas);
  if (maxConcurrent !== undefined) parseCount("--max-concurrent", maxConcurrent);
  if (memorySwap !== undefined) parseSwap("--memory-swap", memorySwap);
  updatedSpec({ Name: "", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode: {} }, others);
  for (const text of flags.secretAdd ?? []) parseFileRequest("--secret-add", text);
  for (const text of flags.configAdd ?? []) parseFileRequest("--config-add", text);
}

async function resolveFiles(
  session: Session,
  flagSuffix: "" | "-add",
  secretTexts: readonly string[] = [],
  configTexts: readonly string[] = [],
): Promise<FileReferences> {
  const secrets: FileReferences["secrets"][number][] = [];
  for (const text of secretTexts) {
    const request = parseFileRequest(`--secret${flagSuffix}`, text);
    const { ID, Spec } = await session.client.secrets.inspect(request.source);
    secrets.push(secretReference({ ...request, source: Spec.Name }, ID));
  }
  const configs: FileReferences["configs"][number][] = [];
  for (const text of configTexts) {
    const request = parseFileRequest(`--config${flagSuffix}`, text);
    const { ID, Spec } = await session.client.configs.inspect(request.source);
    configs.push(configReference({ ...request, source: Spec.Name }, ID));
  }
  return { secrets, configs };
}

// Empty lines and lines that begin with "#" are skipped.
async function readEnvFiles(files: readonly string[]): Promise<string[]> {
  const lines: string[] = [];
  for (const file of files) {
    const content = await readFlagFile("--env-file", file);
    for (const [index, text] of content.split(/\r?\n/).entries()) {
      const line = text.trimStart();
      if (line === "" || line.startsWith("#")) continue;
      if (!/^[^=\s]+(=|\s*$)/.test(line)) {
        throw invalid("--env-file", `${file}:${index + 1}: ${line}`, "a NAME or NAME=value");
      }
      lines.push(line);
    }
  }
  return lines;
}
