import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { ListFiltersInput } from "../../../gen/skep/ListFilters.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { specName } from "../../../model/object-name.ts";
import type { VisibilityFilter } from "../../../model/visibility.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { readStackNames } from "./authorize-service.ts";
import { sharedReads } from "./shared-reads.ts";
import type { StackView } from "./stack-view.ts";
import { rightsForVolume } from "./stack-volumes.ts";

/** The problems of the swarm that concern every stack. "more" stands for problems that were cut from a long list. */
const swarmWideProblemKinds = ["no-leader", "quorum", "route", "more"];

/** Which problems and warnings a user of some stacks is shown. */
export function problemFilterFor(view: StackView): VisibilityFilter {
  return ({ kind, object, stack }) =>
    view.includes(stack) ||
    // A "disk-filling" problem may name another stack's volume.
    (object === "node" && kind !== "disk-filling") ||
    (object === "swarm" && swarmWideProblemKinds.includes(kind));
}

/**
 * The read calls of a user of some stacks, with every list filtered to those stacks. `sharedReads` has what belongs to
 * the whole swarm.
 */
export function stackReads(cluster: ClusterApi, view: StackView): Partial<ClusterApi> {
  const { deployer } = view;
  // Refuse a filter on another stack: an empty list would wrongly suggest that the stack does not exist.
  const checkFilters = (filters: ListFiltersInput | null | undefined): void => {
    for (const [key, stack] of filters?.labels?.map((label) => label.split("=")) ?? []) {
      if (key === stackLabel && stack) view.requireStack(stack);
    }
  };
  const serviceOf = (task: Task | null) => ({ annotations: task?.serviceAnnotations ?? null });
  return {
    ...sharedReads(cluster, view),
    async getService(request) {
      const response = await cluster.getService(request);
      view.requireShown("service", response.service?.spec);
      return response;
    },
    async listServices(request) {
      checkFilters(request.filters);
      const response = await cluster.listServices(request);
      // Asking for another stack's service by its exact name is refused, instead of returning an empty list.
      const named = response.services.find(({ spec }) =>
        request.filters?.namePrefixes?.includes(specName(spec)),
      );
      if (named !== undefined) view.requireShown("service", named.spec);
      return { ...response, services: response.services.filter(({ spec }) => view.shows(spec)) };
    },
    async listRoutes(request) {
      const response = await cluster.listRoutes(request);
      return {
        ...response,
        routes: response.routes.filter(({ stack }) => view.includes(stack)),
      };
    },
    async getRouteTop(request) {
      for (const ref of new Set(request.routes?.map(({ serviceId = "" }) => serviceId))) {
        view.requireShown(
          "requests of the service",
          (await cluster.getService({ ref })).service?.spec,
        );
      }
      return cluster.getRouteTop(request);
    },
    async getTask(request) {
      const response = await cluster.getTask(request);
      view.requireShown("tasks of the service", serviceOf(response.task));
      return response;
    },
    async listTasks(request) {
      checkFilters(request.filters);
      const response = await cluster.listTasks(request);
      return {
        ...response,
        tasks: response.tasks.filter((task) => view.shows(serviceOf(task))),
      };
    },
    async getMetricsHistory(request) {
      const { kind, ref = "" } = request;
      const task = kind === "task" ? (await cluster.getTask({ ref })).task : null;
      const service = kind === "service" ? (await cluster.getService({ ref })).service : null;
      view.requireShown("metrics of the service", service?.spec ?? serviceOf(task));
      return cluster.getMetricsHistory({ ...request, ref: (service ?? task)?.id ?? "" });
    },
    /** Metrics time series ("curves" in the API). The leader filters them by the rights in the request. */
    async getCurves(request) {
      if (deployer.mayReadAll) return await cluster.getCurves(request);
      if (request.stack) view.requireStack(request.stack);
      const rights = view.stacks.map((stack) => `deploy=${stack}`);
      return await cluster.getCurves({ ...request, deployer: { rights } });
    },
    async listFailures({ ref = "" }) {
      const { service } = await cluster.getService({ ref });
      view.requireShown("failures of the service", service?.spec);
      return cluster.listFailures({ ref: service?.id ?? "" });
    },
    async listProblems(request) {
      const { problems } = await cluster.listProblems(request);
      return { problems: problems.filter(problemFilterFor(view)) };
    },
    async listVolumes(request) {
      const { volumes } = await cluster.listVolumes(request);
      const names = await readStackNames(cluster, deployer);
      const needs = (volume: VolumeInfo) => rightsForVolume("access", volume, names);
      const visible = volumes.filter((volume) => view.has(needs(volume)));
      // Asking for a particular volume of another stack is refused, instead of returning an empty list.
      if (request.ref && visible.length === 0) view.require(volumes.flatMap(needs));
      return { volumes: visible };
    },
    async listExpiries(request) {
      const { expiries } = await cluster.listExpiries(request);
      // The ID of an expiry is the name of its stack.
      return { expiries: expiries.filter(({ id }) => view.includes(id)) };
    },
    async listReleases(request) {
      if (request.stack) view.requireStack(request.stack);
      const response = await cluster.listReleases(request);
      const releases = response.releases.filter(({ stack }) => view.includes(stack));
      return request.stack ? response : { releases, progress: [] };
    },
    async getConfig(request) {
      const response = await cluster.getConfig(request);
      view.requireShown("config", response.config?.spec);
      return response;
    },
    async getMetrics(request) {
      const { serviceRef: ref } = request;
      if (ref)
        view.requireShown(
          "metrics of the service",
          (await cluster.getService({ ref })).service?.spec,
        );
      const [metrics, { services }] = await Promise.all([
        cluster.getMetrics(request),
        cluster.listServices({ filters: noFilters }),
      ]);
      const ids = new Set(services.filter(({ spec }) => view.shows(spec)).map(({ id }) => id));
      const hostnames = new Map(metrics.nodes.map(({ row }) => [row?.id, row?.name]));
      return {
        ...metrics,
        nodes: [],
        services: metrics.services.filter(({ id }) => ids.has(id)),
        tasks: metrics.tasks
          .filter(({ serviceId }) => ids.has(serviceId))
          .map((task) => ({ ...task, hostname: hostnames.get(task.nodeId) ?? "" })),
        volumes: metrics.volumes.filter(({ stack }) => view.includes(stack)),
      };
    },
    async getBackupStatus({ ref = "" }) {
      const { volumes } = await cluster.listVolumes({ ref });
      const names = await readStackNames(cluster, deployer);
      view.require(volumes.flatMap((volume) => rightsForVolume("access", volume, names)));
      return await cluster.getBackupStatus({ ref });
    },
  };
}
