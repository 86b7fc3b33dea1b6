import { routesLabel } from "../../api/syntax/service-labels.ts";
import { resolveHeader } from "../../api/wire/resolve-header.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { guardedWrite, guardShutdown } from "../../operations/guard/guarded-writes.ts";
import type { ReviewOptions } from "../../operations/guard/review-findings.ts";
import { pinImage } from "../../operations/plan/pin-image.ts";
import {
  requirePortAddresses,
  withExplicitHostIps,
} from "../../operations/services/bound-ports.ts";
import { removeService } from "../../operations/wait/unconfirmed-stops.ts";
import { waitForService } from "../../operations/wait/wait.ts";
import {
  isUpdateHeld,
  tasksInSlots,
  waitForAddedReplicas,
} from "../../operations/wait/wait-for-replicas.ts";
import { invalid, parseCount } from "../../project/values/values.ts";
import { withClientValue } from "../input/items.ts";
import type { Session } from "../session.ts";
import { forEachName } from "../session.ts";
import { specOfFlags } from "./create-spec.ts";
import {
  configReference,
  type FileReferences,
  parseFileRequest,
  secretReference,
} from "./file-references.ts";
import type { ServiceFlags } from "./flags.ts";
import { setReplicas } from "./mode.ts";
import { checkDaemonHasFlags, withSeccompFiles } from "./privilege-flags.ts";
import { unusedRemovals } from "./removals.ts";
import { resolveRemovals } from "./resolve-removals.ts";
import { parseSwap } from "./swap-flags.ts";
import { updatedSpec } from "./update-spec.ts";

/** Runs `service create`. */
export async function createService(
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
  const auth = await registryAuthHeaders(image);
  const spec = specOfFlags(image, args, resolvedFlags, files);
  await requirePortAddresses(session.client, [spec]);
  await checkDaemonHasFlags(session.client, flags);
  const pinned = flags.resolveImage === false ? spec : await pinImage(session, spec, auth);
  const { ID, Warnings } = await guardedWrite(session, flags, ({ headers }) =>
    session.client.services.create(pinned, {
      headers: { ...headers, ...(flags.withRegistryAuth && auth) },
    }),
  );
  for (const warning of Warnings ?? []) session.warn(warning);
  session.print(ID);
  if (flags.detach !== true) await waitForService(session, ID, { quiet: flags.quiet ?? false });
}

/** Runs `service update`. */
export async function changeService(
  session: Session,
  name: string,
  flags: ServiceFlags,
): Promise<void> {
  checkUpdate(flags);
  const securityOptAdd = await withSeccompFiles("--security-opt-add", flags.securityOptAdd);
  const envAdd = flags.envAdd?.map((text) => withClientValue(text, process.env));
  await checkDaemonHasFlags(session.client, flags);
  const files = await resolveFiles(session, "-add", flags.secretAdd, flags.configAdd);
  const service = await session.client.services.inspect(name);
  const resolvedFlags = {
    ...flags,
    ...defined({ envAdd, securityOptAdd }),
    ...(await resolveRemovals(session, service.Spec, flags)),
  };
  for (const warning of unusedRemovals(service.Spec, resolvedFlags)) session.warn(warning);
  const update = await prepareUpdate(
    session,
    service,
    flags,
    updatedSpec(service.Spec, resolvedFlags, files),
  );
  await guardedWrite(session, flags, update, intendedLosses(flags));
  session.print(name);
  if (flags.detach !== true) {
    const { quiet = false, force = false } = flags;
    await waitForService(session, service.ID, { quiet, force });
  }
}

/** Runs `service scale`, such as `service scale web=3 api=2`. */
export async function scaleServices(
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
  // Validate the later services first, so that a bad name or mode changes nothing.
  for (const { name, replicas } of targets.slice(1))
    setReplicas((await session.client.services.inspect(name)).Spec, replicas);
  const scaledToZero = targets.filter(({ replicas }) => replicas === 0);
  const describeShutdown = async () => {
    const services = await Promise.all(
      scaledToZero.map(({ name }) => session.client.services.inspect(name)),
    );
    return { Services: services.map(({ Spec }) => withReplicas(Spec, 0)) };
  };
  const extras =
    scaledToZero.length === 0 ? {} : await guardShutdown(session, flags, describeShutdown);
  const waits: (() => Promise<void>)[] = [];
  for (const { name, replicas } of targets) {
    waits.push(await scaleService(session, name, replicas, flags, extras));
    session.print(`${name} scaled to ${replicas}`);
  }
  for (const wait of flags.detach === true ? [] : waits) await wait();
}

/** Runs `service rm`. */
export async function removeServices(
  session: Session,
  names: readonly string[],
  flags: ServiceFlags,
): Promise<void> {
  const extras = await guardShutdown(session, flags, async () => {
    // Skip unknown names here. The removal reports them and continues with the others.
    const idOf = (name: string) =>
      session.client.services.inspect(name).then(
        ({ ID }) => [ID],
        () => [],
      );
    return { RemovedServices: (await Promise.all(names.map(idOf))).flat() };
  });
  await forEachName(session, names, (name) =>
    removeService(session, name, name, extras).then(() => name),
  );
}

// Scales the service, and returns a function that waits for the result.
async function scaleService(
  session: Session,
  name: string,
  replicas: number,
  flags: ServiceFlags,
  extras: RequestExtras,
): Promise<() => Promise<void>> {
  const service = await session.client.services.inspect(name);
  const { ID, Spec, UpdateStatus } = service;
  // An update is "held" while it is paused or waits for its canary.
  const wasHeld = isUpdateHeld(service);
  const tasksBeforeScaling = wasHeld ? await tasksInSlots(session, ID) : [];
  const scaled = withReplicas(Spec, replicas);
  // Skip a no-op write, which would resume a held update.
  if (!wasHeld || replicas !== Spec.Mode.Replicated?.Replicas) {
    const update = await prepareUpdate(session, service, flags, scaled);
    await update(extras);
  }
  // Check again, because Docker resumes a paused update on scaling.
  if (wasHeld && isUpdateHeld(await session.client.services.inspect(ID)))
    return () =>
      waitForAddedReplicas(
        session,
        service,
        new Set(tasksBeforeScaling.map(({ Slot }) => Slot)),
        replicas,
      );
  return () =>
    waitForService(session, ID, {
      quiet: false,
      rollback: UpdateStatus?.State === "rollback_started",
    });
}

function withReplicas(spec: ServiceSpecJson, replicas: number): ServiceSpecJson {
  const scaled = structuredClone(spec);
  setReplicas(scaled, replicas);
  return scaled;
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

// Returns a function that sends the update. The change guard may call it twice.
async function prepareUpdate(
  session: Session,
  service: ServiceJson,
  flags: ServiceFlags,
  desired: ServiceSpecJson,
): Promise<(extras: RequestExtras) => Promise<void>> {
  const changed = withExplicitHostIps(desired, service.Spec);
  await requirePortAddresses(session.client, [changed]);
  const image = changed.TaskTemplate.ContainerSpec?.Image ?? "";
  const auth = await registryAuthHeaders(image);
  const pins = flags.image !== undefined && flags.resolveImage !== false;
  const spec = pins ? await pinImage(session, changed, auth) : changed;
  return async ({ headers }) => {
    const { Warnings } = await session.client.services.update(service.ID, spec, {
      version: service.Version.Index,
      registryAuthFrom: "spec",
      headers: {
        ...headers,
        ...(flags.withRegistryAuth && auth),
        ...(!flags.isRestart && { [resolveHeader]: String(flags.resolveImage !== false) }),
      },
    });
    for (const warning of Warnings ?? []) session.warn(warning);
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
