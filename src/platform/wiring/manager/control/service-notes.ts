import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { ServiceStanding } from "../../../../gen/skep/ServiceStanding.ts";
import { hiddenRouteWarnings } from "../../../../manager/allocator/hidden-routes.ts";
import { tryResolve } from "../../../../manager/common/resolve.ts";
import type { ControlMethods } from "../../../../manager/control/methods.ts";
import {
  boundPortWarnings,
  hostModeWarnings,
} from "../../../../manager/control/published-ports.ts";
import { withJobFailure } from "../../../../manager/orchestrator/modes/job-failure.ts";
import { ignoredSettingWarnings } from "../../../../model/ignored-settings.ts";
import { rollbackWarnings } from "../../../../model/rollback-settings.ts";
import { privilegeWarnings } from "../../../../model/withheld-keys.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ClusterImageInventory } from "../../../images/manager/image-inventory.ts";
import type { TagContext } from "../../../images/manager/tag-claims.ts";
import { tagWarnings } from "../../../images/manager/tag-warnings.ts";
import { unmountedVolumeWarnings } from "../../../images/manager/unmounted-volumes.ts";
import { evaluateService } from "../../../monitoring/manager/service-status/evaluate-service.ts";
import { findBlocker, noBlocker } from "../../../monitoring/manager/service-status/find-blocker.ts";
import { faultText } from "../../../monitoring/manager/service-status/texts.ts";
import { awaitRouteWarnings } from "../../../sites/manager/route-methods.ts";
import { proxyGapWarnings } from "../../../sites/model/proxy-gap.ts";
import type { PlatformControlDeps } from "./deps.ts";

type ServiceMethods = Pick<
  ControlMethods,
  "getService" | "listServices" | "listServiceCounts" | "createService" | "updateService"
>;

/** Adds computed fields to service responses: health status, autoscaling reasons and warnings. */
export function withServiceNotes(
  methods: ServiceMethods,
  deps: PlatformControlDeps,
): ServiceMethods {
  const { store, clock } = deps;
  const imageInventory = new ClusterImageInventory();
  const withScalingReason = (service: Service) =>
    deps.leader?.()?.autoscaler?.explain(service) ?? service;
  const annotate = (service: Service) =>
    withJobFailure(withoutFailureRecords(withScalingReason(service)), store.view());
  return {
    async getService(request) {
      const response = await methods.getService(request);
      return { ...response, service: response.service && annotate(response.service) };
    },
    async listServices(request) {
      const response = await methods.listServices(request);
      return { ...response, services: response.services.map(annotate) };
    },
    async listServiceCounts(request) {
      const { counts } = await methods.listServiceCounts(request);
      for (const count of counts) {
        const service = store.view().get("service", count.serviceId);
        if (service) count.standing = serviceStatusOf(store.view(), service, clock.now());
      }
      return { counts };
    },
    createService: async (request) =>
      addWarnings(await methods.createService(request), imageInventory, deps),
    async updateService(request) {
      const before = tryResolve(store.view(), "service", request.serviceId)?.spec;
      return await addWarnings(await methods.updateService(request), imageInventory, deps, before);
    },
  };
}

/** Failure records are large, so only `listFailures` returns them. */
function withoutFailureRecords(service: Service): Service {
  return service.failures ? { ...service, failures: null } : service;
}

async function addWarnings<A extends { service: Service | null; warnings: string[] }>(
  response: A,
  imageInventory: ClusterImageInventory,
  deps: PlatformControlDeps,
  before: ServiceSpec | null = null,
): Promise<A> {
  const service = response.service && withSpecBeforeWrite(response.service, before);
  const context = { view: deps.store.view(), imageInventory, nowMs: deps.clock.now() };
  const extraWarnings = [
    ...imageAndPortWarnings(context, service),
    ...settingWarnings(context.view, service),
  ];
  const routeWarnings = await awaitRouteWarnings(service, deps);
  return { ...response, warnings: [...response.warnings, ...extraWarnings, ...routeWarnings] };
}

/**
 * Sets `previousSpec` to the spec just before this write, which warnings compare against. The stored `previousSpec` may
 * be an older one: the rollback target.
 */
export function withSpecBeforeWrite(service: Service, before: ServiceSpec | null): Service {
  return { ...service, previousSpec: before };
}

/** The warnings about settings that do not work together, or that no node allows. */
export function settingWarnings(view: StoreView, service: Service | null): string[] {
  const { spec = null, previousSpec = null } = service ?? {};
  const extraWarnings = [rollbackWarnings, ignoredSettingWarnings, proxyGapWarnings].flatMap(
    (warningsOf) => (spec === null ? [] : warningsOf(spec, previousSpec)),
  );
  return [
    ...extraWarnings,
    ...privilegeWarnings(spec, view.all("node")),
    ...hiddenRouteWarnings(view, service),
  ];
}

/** Warnings for a just-written service that depend on the nodes' images and ports. */
export function imageAndPortWarnings(
  context: TagContext & { readonly view: StoreView },
  service: Service | null,
): string[] {
  const image = service?.spec?.task?.container?.image ?? "";
  const isNew = image !== service?.previousSpec?.task?.container?.image;
  const imageWarnings = [
    ...(isNew ? tagWarnings(context, image) : []),
    ...(service === null ? [] : unmountedVolumeWarnings(context, service)),
  ];
  const spec = service?.spec ?? null;
  const portWarnings = [...boundPortWarnings(context.view, spec), ...hostModeWarnings(spec)];
  return [...imageWarnings, ...portWarnings];
}

function serviceStatusOf(view: StoreView, service: Service, nowMs: number): ServiceStanding {
  const health = evaluateService(view, service, nowMs);
  const { state, serves, wanted, ready, completed, hasStarted } = health;
  return {
    state,
    serves,
    wanted,
    ready,
    completed,
    hasStarted,
    // Tasks are missing, but `stalledSinceMs` is still in the future, so they are not overdue yet.
    isOnSchedule: ready < wanted && nowMs < health.stalledSinceMs,
    problem: faultText(service, health),
    givenUpTaskId: health.givenUp?.id ?? "",
    blocker: findBlocker(view, service, health, nowMs) ?? noBlocker,
  };
}
