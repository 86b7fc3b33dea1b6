import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { ObjectRemovalJson } from "../../api/wire/expiry.ts";
import type { ReleaseCreatedJson } from "../../api/wire/release.ts";
import { must } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import { field } from "../../base/json-field.ts";
import type { CreateReleaseRequestInput } from "../../gen/skep/CreateReleaseRequest.ts";
import type { ReleaseStepInput } from "../../gen/skep/ReleaseStep.ts";
import { parseRegistryAuth } from "../../model/images/registry-auth.ts";
import { nameOf, specName } from "../../model/object-name.ts";
import { refuseCopiedSpec } from "../access/values/placeholders.ts";
import { readJson, readOptionalJson } from "../http/body.ts";
import { badRequest, HttpError, localErrorToHttp } from "../http/http-error.ts";
import { queryFlag, queryInteger } from "../http/query.ts";
import { created, empty, ok, type Reply, withWarnings } from "../http/reply.ts";
import {
  type Handler,
  param,
  type RestContext,
  type RestRequest,
  type Route,
} from "../http/request.ts";
import { NetworkNames } from "../network-names.ts";
import { checkReleaseClient } from "../outdated-clients.ts";
import { readConfigSpec } from "../translate/cluster/config.ts";
import { expiryJson, readLifetime } from "../translate/cluster/expiry.ts";
import { inputsJson, readInputs } from "../translate/cluster/inputs.ts";
import {
  keptFilesField,
  progressJson,
  type ReadStep,
  readReleaseOptions,
  readRollbackOptions,
  readStep,
  releaseJson,
} from "../translate/cluster/release.ts";
import { readSecretSpec } from "../translate/cluster/secret.ts";
import { admitService, labelWarnings } from "../translate/fields/admit-labels.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { readNetworkSpec } from "../translate/networks/network.ts";
import { addressLabelWarnings } from "../translate/services/port-addresses.ts";
import { checkRights } from "./deploy-rights.ts";
import { findingJson, findingWarnings, guardOf, rethrowFindings } from "./guard.ts";
import { withKnownTraits } from "./images/spec-traits.ts";
import { changedFields, describeManualEdit } from "./manual-edit.ts";
import { findFiles, readFiles, storeFiles } from "./project-files.ts";
import { readSpec } from "./services.ts";
import { stackOf } from "./stack-name.ts";
import { volumeCall } from "./volume-call.ts";

const handlers: readonly (readonly [method: string, pattern: string, handler: Handler])[] = [
  ["GET", "/releases", list],
  ["GET", "/stacks/{name}/releases", list],
  ["GET", "/stacks/{name}/releases/{number}", inspect],
  ["POST", "/stacks/{name}/releases", deploy],
  ["POST", "/stacks/{name}/releases/dry-run", deploy],
  ["POST", "/stacks/{name}/rights/dry-run", checkRights],
  ["POST", "/stacks/{name}/rollback", rollback],
  ["POST", "/stacks/{name}/rollback/dry-run", rollback],
  ["POST", "/stacks/{name}/files", storeFiles],
  ["POST", "/stacks/{name}/files/dry-run", findFiles],
  ["POST", "/stacks/{name}/logins", delegateLogins],
  ["POST", "/stacks/{name}/files/read", readFiles],
  ["POST", "/stacks/{name}/cancel", cancel],
  ["DELETE", "/stacks/{name}/releases", remove],
  ["GET", "/expiries", listExpiries],
  ["DELETE", "/stacks/{name}", removeStack],
  ["DELETE", "/stacks/{name}/objects", removeObjects],
];

/** Routes for releases, the numbered deploys and rollbacks of a stack. They are not part of Docker's API. */
export const releaseRoutes: readonly Route[] = handlers.map(([method, pattern, handler]) => ({
  method,
  pattern,
  cluster: true,
  handler: (request, context) => handler(request, context).catch(rethrowPlainError),
}));

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const stack = request.path === "/releases" ? "" : stackOf(request);
  const { releases } = await backend.cluster.listReleases({ stack, isBrief: true });
  const names = new NetworkNames(backend.cluster);
  return ok(await Promise.all(releases.map((release) => names.inRelease(releaseJson(release)))));
}

async function inspect(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const text = param(request, "number");
  if (!/^[1-9]\d{0,14}$/.test(text)) throw badRequest(`"${text}" is not the number of a release`);
  const { releases, hasLentLogins, progress } = await backend.cluster.listReleases({
    stack: stackOf(request),
    number: Number(text),
    isBrief: queryFlag(request.query, "brief"),
  });
  const release = releaseJson(must(releases[0], "the release"));
  return ok({
    ...(await new NetworkNames(backend.cluster).inRelease(release)),
    Progress: progress.map(progressJson),
    ...(hasLentLogins && { HasLentLogins: true }),
  });
}

async function deploy(request: RestRequest, context: RestContext): Promise<Reply> {
  const json = await readJson(request);
  checkReleaseClient(request.headers, json);
  const body = new JsonObject(json);
  const { releaseRequest, warnings } = await readRelease(body, context);
  if (!body.flag("Transient")) return await create(request, context, releaseRequest, warnings);
  const services = await withManualEdits(request, context, releaseRequest.services);
  return await create(
    request,
    context,
    { ...releaseRequest, services, isTransient: true },
    warnings,
  );
}

// What a transient release does to a service counts as a manual change.
async function withManualEdits(
  request: RestRequest,
  context: RestContext,
  steps: readonly ReadStep[],
): Promise<ReleaseStepInput[]> {
  const filters = { labels: [`${stackLabel}=${stackOf(request)}`] };
  const { services } = await context.backend.cluster.listServices({ filters });
  const edited: ReleaseStepInput[] = [];
  for (const step of steps) {
    const stored = services.find((service) => nameOf(service) === specName(step.spec));
    const changes = await changedFields(context, stored?.spec ?? null, step.spec);
    const fields = changes.map(([field]) => field);
    edited.push({ ...step, edit: describeManualEdit(request, context, fields) });
  }
  return edited;
}

async function readRelease(body: JsonObject, { backend, identity }: RestContext) {
  const services: ReadStep[] = [];
  const warnings: string[] = [];
  for (const { item, json } of body.list("Services", readItem)) {
    const ignoredFieldWarnings = admitService(json);
    const spec = await readSpec(json, backend);
    // A client that sends its inputs has checked the compose files, and knows which texts come from variables.
    if (!body.has("Inputs")) await refuseCopiedSpec(backend.cluster, spec);
    services.push(readStep(item, withKnownTraits(spec, backend)));
    warnings.push(...ignoredFieldWarnings, ...addressLabelWarnings(spec));
  }
  const content = {
    ...readLifetime(body),
    services,
    networks: body.objects("Networks", readNetworkSpec),
    secrets: body.list("Secrets", readSecretSpec),
    configs: body.list("Configs", readConfigSpec),
  };
  for (const [key, place] of [
    ["Networks", "network"],
    ["Secrets", "secret"],
    ["Configs", "config"],
  ] as const)
    warnings.push(...body.list(key, (json) => labelWarnings(place, json)).flat());
  const options = readReleaseOptions(body, identity);
  const inputs = body.object("Inputs");
  const origin = { ...options.origin, ...(inputs && { inputs: readInputs(inputs) }) };
  const local = new Set((await backend.node.networks.list()).map(({ name }) => name));
  const conflicting = content.networks.find(({ annotations }) =>
    local.has(annotations?.name ?? ""),
  );
  if (conflicting)
    throw new HttpError(
      409,
      `network ${conflicting.annotations?.name} exists as a local network of this node; remove it, or rename yours`,
    );
  return { releaseRequest: { ...options, origin, ...content }, warnings };
}

async function rollback(request: RestRequest, context: RestContext): Promise<Reply> {
  const rollbackTo = queryInteger(request.query, "to", 0);
  if (rollbackTo < 0) throw badRequest(`"${rollbackTo}" is not the number of a release`);
  const json = (await readOptionalJson(request)) ?? {};
  checkReleaseClient(request.headers, json);
  const body = new JsonObject(json);
  const options = body.object("Rollback");
  // The body is either a whole release, as for a deploy, or only its options.
  const hasWholeRelease = body.has("Inputs") || options;
  const releaseRequest = hasWholeRelease
    ? (await readRelease(body, context)).releaseRequest
    : readReleaseOptions(body, context.identity);
  return await create(
    request,
    context,
    {
      ...releaseRequest,
      ...(options && { rollbackOptions: readRollbackOptions(options) }),
      isRollback: true,
      rollbackTo,
    },
    [],
  );
}

async function create(
  request: RestRequest,
  { backend }: RestContext,
  releaseRequest: CreateReleaseRequestInput,
  warnings: readonly string[],
): Promise<Reply> {
  const isDryRun = request.path.endsWith("/dry-run");
  const mode = guardOf(request);
  const response = await backend.cluster
    .createRelease({
      ...releaseRequest,
      stack: stackOf(request),
      isDryRun,
      ...mode,
    })
    .catch(rethrowFindings);
  const release = must(response.release, "the release");
  const changedSteps = release.steps.filter(({ action }) => action !== "STEP_KEEP");
  // A step has the service's new `spec`, and its spec from `before` the release.
  const portsOf = (side: "spec" | "before") =>
    changedSteps.flatMap((step) => step[side]?.endpoint?.ports ?? []);
  const previousPorts = new Set(portsOf("before").map(({ publishedPort }) => publishedPort));
  const addedPorts = response.isUnchanged
    ? []
    : portsOf("spec").filter((port) => !previousPorts.has(port.publishedPort));
  const portWarnings = (await backend.node.portWarnings?.(addedPorts)) ?? [];
  const rollbackInputs = isDryRun && releaseRequest.isRollback && release.origin?.inputs;
  const json: ReleaseCreatedJson = {
    Release: await new NetworkNames(backend.cluster).inRelease(releaseJson(release)),
    Unchanged: response.isUnchanged,
    Warnings: [
      ...new Set([
        // A client that sets a guard mode reviews the findings of a dry run itself.
        ...(mode.guard && isDryRun ? [] : findingWarnings(response)),
        ...warnings,
        ...response.warnings,
        ...portWarnings,
      ]),
    ],
    ...(response.findings && { Findings: response.findings.items.map(findingJson) }),
    ...(response.dataChanges?.texts.length ? { DataChanges: response.dataChanges.texts } : {}),
    ...keptFilesField(response.keptFiles),
    ...(response.skipsDowngrade && { SkipsDowngrade: true }),
    ...(response.keptImages && { KeptImages: response.keptImages.services }),
    ...(rollbackInputs && { Inputs: inputsJson(rollbackInputs) }),
    ...(response.earlierInputs && { EarlierInputs: inputsJson(response.earlierInputs) }),
  };
  return isDryRun || response.isUnchanged ? ok(json) : created(json);
}

async function delegateLogins(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const logins = new JsonObject((await readOptionalJson(request)) ?? {})
    .objects("Logins", (login) => ({
      reference: login.text("Image"),
      registryAuth: login.text("RegistryAuth"),
    }))
    .filter(({ registryAuth }) => parseRegistryAuth(registryAuth) !== undefined);
  await backend.cluster.lendLogins({ stack: stackOf(request), logins });
  return empty(204);
}

async function cancel(request: RestRequest, { backend, identity }: RestContext): Promise<Reply> {
  const body = new JsonObject((await readOptionalJson(request)) ?? {});
  const { origin } = readReleaseOptions(body, identity);
  const { number } = await backend.cluster.cancelRelease({
    stack: stackOf(request),
    user: origin?.user ?? "",
    number: body.integer("Release", { max: Number.MAX_SAFE_INTEGER }),
  });
  return ok({ Number: number });
}

async function remove(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  await backend.cluster.removeReleases({ stack: stackOf(request) });
  return empty(204);
}

async function listExpiries(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { expiries } = await volumeCall(backend.cluster.listExpiries({}));
  return ok(expiries.map(expiryJson));
}

// `volumes=1` is required, so that a truncated URL cannot delete data by accident.
async function removeStack(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  if (!queryFlag(request.query, "volumes"))
    throw badRequest("this removes the stack with its volumes; confirm that with volumes=1");
  await volumeCall(backend.cluster.endStack({ stack: stackOf(request) }));
  return empty(202);
}

async function removeObjects(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.removeStack({ stack: stackOf(request), ...guardOf(request) });
  const response = await call.catch(rethrowFindings);
  // The journal omits a request that has changed nothing.
  if (response.objects.every(({ error }) => error !== "")) request.onEffect?.({ changes: [] });
  const json = response.objects.map(
    ({ kind, name, error, isInUse }): ObjectRemovalJson => ({
      Kind: kind,
      Name: name,
      Error: error,
      IsInUse: isInUse,
    }),
  );
  return withWarnings(ok(json), findingWarnings(response));
}

function readItem(value: unknown, path: string): { item: JsonObject; json: unknown } {
  const item = new JsonObject(value, path);
  return { item, json: field(value, "Spec") };
}

/** Rethrows without the gRPC prefix, which only Docker's clients expect. */
export function rethrowPlainError(error: unknown): never {
  throw isClusterError(error, "NOT_LEADER") ? error : localErrorToHttp(error);
}
