import { must } from "../../base/assert.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceCounts } from "../../gen/skep/ServiceCounts.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { hostNetwork } from "../../model/networks/host-network.ts";
import { specName } from "../../model/object-name.ts";
import { rollbackTargetOf } from "../../model/specs/revisions.ts";
import { hasSameImage } from "../../model/specs/served-images.ts";
import { writtenVersionOf } from "../../model/specs/spec-history.ts";
import { specEntryId } from "../../platform/problems/model/entry.ts";
import { refuseCopiedSpec } from "../access/values/placeholders.ts";
import { readJson } from "../http/body.ts";
import { parseFilters } from "../http/filters.ts";
import { badRequest, clusterGet } from "../http/http-error.ts";
import { queryFlag, queryVersion } from "../http/query.ts";
import { created, empty, ok, okWithWarnings, type Reply, withWarnings } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { randomName } from "../random-name.ts";
import {
  acceptedFilters,
  excludesContainers,
  serviceFilters,
} from "../translate/cluster/list-filters.ts";
import { admitService } from "../translate/fields/admit-labels.ts";
import { type SwapForm, swapFormOf } from "../translate/fields/swap.ts";
import {
  addressLabelWarnings,
  hasHostIpField,
  preserveHostIps,
} from "../translate/services/port-addresses.ts";
import { preservePrivileges } from "../translate/services/privileges.ts";
import { serviceJson } from "../translate/services/service.ts";
import { readServiceSpec } from "../translate/services/service-spec.ts";
import { findingWarnings, guardOf, rethrowFindings } from "./guard.ts";
import { pinTag } from "./images/pin-tag.ts";
import { withInspectedTraits } from "./images/spec-traits.ts";
import { changedFields, describeManualEdit } from "./manual-edit.ts";
import { serviceLogsReply } from "./service-logs.ts";
import {
  listRevisions,
  readRestoreValues,
  readRollback,
  restorableSpec,
} from "./service-revisions.ts";

/** /services and the paths below it */
export const serviceRoutes: readonly Route[] = [
  { method: "GET", pattern: "/services", handler: list, cluster: true },
  { method: "POST", pattern: "/services/create", handler: create, cluster: true },
  { method: "GET", pattern: "/services/{id}", handler: inspect, cluster: true },
  { method: "GET", pattern: "/services/{id}/revisions", handler: listRevisions, cluster: true },
  { method: "DELETE", pattern: "/services/{id}", handler: remove, cluster: true },
  { method: "POST", pattern: "/services/{id}/update", handler: update, cluster: true },
  { method: "POST", pattern: "/services/{id}/rebalance", handler: rebalance, cluster: true },
  { method: "POST", pattern: "/services/{id}/pause", handler: setPaused(true), cluster: true },
  { method: "POST", pattern: "/services/{id}/resume", handler: setPaused(false), cluster: true },
  { method: "POST", pattern: "/services/{id}/stop", handler: setStopped(true), cluster: true },
  { method: "POST", pattern: "/services/{id}/start", handler: setStopped(false), cluster: true },
  { method: "GET", pattern: "/services/{id}/logs", handler: logs, cluster: true },
];

async function list(request: RestRequest, { backend, dockerDeploys }: RestContext): Promise<Reply> {
  dockerDeploys.noteListing(request);
  const filters = parseFilters(request.query, acceptedFilters.service);
  if (excludesContainers(filters)) return ok([]);
  const { services } = await backend.cluster.listServices({ filters: serviceFilters(filters) });
  // How this client's API version represents the swap settings in a spec.
  const swapForm = swapFormOf(request);
  const warnings = backend.node.repository.warnings();
  if (!queryFlag(request.query, "status") || services.length === 0) {
    return okWithWarnings(
      services.map((service) => serviceJson(service, { swapForm })),
      warnings,
    );
  }
  const serviceIds = services.map(({ id }) => id);
  const { counts } = await backend.cluster.listServiceCounts({ serviceIds });
  const byId = new Map(counts.map((count) => [count.serviceId, count]));
  return okWithWarnings(
    services.map((service) =>
      serviceJson(service, { swapForm, counts: byId.get(service.id) ?? noCounts(service.id) }),
    ),
    warnings,
  );
}

async function create(request: RestRequest, context: RestContext): Promise<Reply> {
  const { backend, random, dockerDeploys } = context;
  const body = await readJson(request);
  const swapForm = swapFormOf(request);
  const fieldWarnings = admitService(body, swapForm);
  const requested = withRegistryAuth(request, await readSpec(body, backend, swapForm));
  await refuseCopiedSpec(backend.cluster, requested);
  const named = requested.annotations?.name
    ? requested
    : {
        ...requested,
        annotations: { labels: {}, ...requested.annotations, name: randomName(random) },
      };
  const pinned = await pinTag(request, backend, named);
  const spec = await withInspectedTraits(pinned.spec, null, backend);
  const portWarnings = backend.node.portWarnings?.(spec.endpoint?.ports ?? []);
  const { service, warnings, ...guarded } = await backend.cluster
    .createService({
      spec,
      author: describeManualEdit(request, context, []).user,
      ...dockerDeploys.requestFields(request),
      ...guardOf(request),
    })
    .catch(rethrowFindings);
  const { id } = must(service, "the created service");
  dockerDeploys.noteWrite(request, id);
  request.onEffect?.({
    name: specName(spec),
    changes: [["Image", "", named.task?.container?.image ?? ""]],
    // The request's journal entry supersedes the one that records the same change without the user.
    replaces: specEntryId(id, "created"),
  });
  return created({
    ID: id,
    Warnings: warningsJson(
      fieldWarnings,
      findingWarnings(guarded),
      warnings,
      addressLabelWarnings(spec),
      await portWarnings,
    ),
  });
}

async function inspect(request: RestRequest, context: RestContext): Promise<Reply> {
  const service = await getService(context, param(request, "id"));
  const insertsDefaults = queryFlag(request.query, "insertDefaults");
  const status = queryFlag(request.query, "status")
    ? await context.backend.cluster.listServiceCounts({ serviceIds: [service.id] })
    : undefined;
  const swapForm = swapFormOf(request);
  return ok(serviceJson(service, { swapForm, insertsDefaults, counts: status?.counts[0] }));
}

async function remove(request: RestRequest, context: RestContext): Promise<Reply> {
  const ref = param(request, "id");
  const byHand = describeManualEdit(request, context, ["removed"]);
  const call = context.backend.cluster.removeService({ ref, byHand, ...guardOf(request) });
  const response = await clusterGet("service", ref, call.catch(rethrowFindings));
  return withWarnings(empty(200), findingWarnings(response));
}

async function update(request: RestRequest, context: RestContext): Promise<Reply> {
  const { query } = request;
  const version = { index: queryVersion(query) };
  const { isRollback, rollbackTo } = readRollback(query);
  const registryAuthFrom = query.get("registryAuthFrom") || "spec";
  if (!["spec", "previous-spec"].includes(registryAuthFrom)) {
    throw badRequest("invalid registryAuthFrom: use spec or previous-spec");
  }
  const json = await readJson(request);
  const swapForm = swapFormOf(request);
  const fieldWarnings = admitService(json, swapForm, query);
  const sent = await readSpec(json, context.backend, swapForm);
  const service = await getService(context, param(request, "id"));
  if (!isRollback) await refuseCopiedSpec(context.backend.cluster, sent);
  // Carry over the settings that the client may not know, and pin the image tag. A rollback ignores the sent spec, so
  // it skips these steps.
  const { spec: specWithHostIps, warnings: addressWarnings } =
    isRollback || hasHostIpField(json)
      ? { spec: sent, warnings: [] }
      : preserveHostIps(sent, service.spec);
  const withPrivileges = isRollback
    ? { spec: specWithHostIps, warnings: [] }
    : preservePrivileges(specWithHostIps, service.spec, request);
  const specWithAuth = withRegistryAuth(request, withPrivileges.spec);
  const pinned = isRollback
    ? { spec: specWithAuth, warnings: [] }
    : await pinTag(request, context.backend, specWithAuth, service);
  const previousPorts = new Set(service.endpoint?.ports.map(({ publishedPort }) => publishedPort));
  const addedPorts = specWithHostIps.endpoint?.ports.filter(
    ({ publishedPort }) => !previousPorts.has(publishedPort),
  );
  const portWarnings = context.backend.node.portWarnings?.(addedPorts ?? []);
  const restored =
    rollbackTo > 0
      ? await restorableSpec(context, service.id, rollbackTo)
      : rollbackTargetOf(service);
  const nextSpec = isRollback ? (restored ?? service.spec) : pinned.spec;
  const changes = await changedFields(context, service.spec, nextSpec);
  const response = await context.backend.cluster
    .updateService({
      byHand: describeManualEdit(
        request,
        context,
        changes.map(([field]) => field),
      ),
      serviceId: service.id,
      version,
      spec: isRollback
        ? pinned.spec
        : await withInspectedTraits(pinned.spec, service.spec, context.backend),
      rollback: isRollback,
      rollbackTo,
      restoresValues: readRestoreValues(query, isRollback),
      registryAuthFrom,
      ...context.dockerDeploys.requestFields(request),
      ...guardOf(request),
    })
    .catch(rethrowFindings);
  context.dockerDeploys.noteWrite(request, service.id);
  // The leader may have kept a database's image.
  const hasPinnedImage = hasSameImage(response.service?.spec, pinned.spec);
  const isForced = nextSpec?.task?.forceUpdate !== service.spec?.task?.forceUpdate;
  request.onEffect?.({
    changes: isForced ? [...changes, ["ForceUpdate"]] : changes,
    replaces: specEntryId(service.id, writtenVersionOf(service)),
  });
  return ok({
    Warnings: warningsJson(
      fieldWarnings,
      findingWarnings(response),
      response.warnings,
      addressWarnings,
      withPrivileges.warnings,
      hasPinnedImage ? pinned.warnings : [],
      addressLabelWarnings(specWithHostIps),
      await portWarnings,
    ),
  });
}

// This route is not part of Docker's API.
async function rebalance(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const ref = param(request, "id");
  await clusterGet("service", ref, backend.cluster.rebalanceService({ ref }));
  return empty(200);
}

// Not part of Docker's API, where only failures pause an update.
function setPaused(paused: boolean): Route["handler"] {
  return async (request, { backend }) => {
    const ref = param(request, "id");
    await clusterGet("service", ref, backend.cluster.setUpdatePaused({ ref, paused }));
    return empty(200);
  };
}

// Not part of Docker's API.
function setStopped(stopped: boolean): Route["handler"] {
  return async (request, context) => {
    const ref = param(request, "id");
    const { user } = describeManualEdit(request, context, []);
    const call = context.backend.cluster.setServiceStopped({
      ref,
      stopped,
      user,
      ...guardOf(request),
    });
    const response = await clusterGet("service", ref, call.catch(rethrowFindings));
    return withWarnings(empty(200), findingWarnings(response));
  };
}

async function logs(request: RestRequest, context: RestContext): Promise<Reply> {
  const service = await getService(context, param(request, "id"));
  // This parameter is not part of Docker's API.
  if (queryFlag(request.query, "access")) {
    const subject = { serviceIds: [], taskIds: [], accessLogOf: service.id, tty: false };
    return serviceLogsReply(request, context, subject);
  }
  return serviceLogsReply(request, context, {
    serviceIds: [service.id],
    taskIds: [],
    tty: service.spec?.task?.container?.tty ?? false,
  });
}

/** Finds a service by its ID or name. Throws status 404. */
export async function getService({ backend }: RestContext, ref: string): Promise<Service> {
  const { service } = await clusterGet("service", ref, backend.cluster.getService({ ref }));
  return must(service, `service ${ref}`);
}

/**
 * Parses a service spec, and replaces this node's ID for the host network by its name. Clients that pick from the
 * network list send that ID, which no other node knows.
 */
export async function readSpec(
  body: unknown,
  { node }: RestContext["backend"],
  swapForm?: SwapForm,
): Promise<ServiceSpec> {
  const spec = readServiceSpec(body, swapForm);
  if (!spec.task?.networks.length) return spec;
  const local = (await node.networks.list()).find(({ name }) => name === hostNetwork);
  const networks = spec.task.networks.map((network) =>
    network.target === local?.id ? { ...network, target: hostNetwork } : network,
  );
  return { ...spec, task: { ...spec.task, networks } };
}

// Nodes pull the image with the credentials that the client sent.
function withRegistryAuth(request: RestRequest, spec: ServiceSpec): ServiceSpec {
  const registryAuth = request.headers["x-registry-auth"] ?? "";
  if (registryAuth === "" || spec.task?.container == null) return spec;
  const container = { ...spec.task.container, registryAuth };
  return { ...spec, task: { ...spec.task, container } };
}

function noCounts(serviceId: string): ServiceCounts {
  return { serviceId, desiredTasks: 0, runningTasks: 0, completedTasks: 0 };
}

function warningsJson(...lists: (readonly string[] | undefined)[]): string[] | null {
  const all = lists.flatMap((list) => list ?? []);
  return all.length === 0 ? null : all;
}
