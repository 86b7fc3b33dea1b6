import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { ListFiltersInput } from "../../../gen/skep/ListFilters.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { specName } from "../../../model/object-name.ts";
import type { VisibilityFilter } from "../../../model/visibility.ts";
import type { Entry } from "../../../platform/problems/model/entry.ts";
import type { JournalApi } from "../../../platform/problems/model/journal-api.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { readStackNames } from "./authorize-service.ts";
import { type Annotated, type Deployer, stackOf } from "./deployer.ts";
import { rightsForVolume } from "./stack-volumes.ts";

/** The problems of the swarm that concern every stack. "more" stands for problems that were cut from a long list. */
const swarmWideProblemKinds = ["no-leader", "quorum", "route", "more"];

/** Which problems and warnings a deployer is shown. */
export function problemFilterFor(deployer: Deployer): VisibilityFilter {
  return ({ kind, object, stack }) =>
    deployer.mayDeploy(stack) ||
    // A "disk-filling" problem may name another stack's volume.
    (object === "node" && kind !== "disk-filling") ||
    (object === "swarm" && swarmWideProblemKinds.includes(kind));
}

/** The journal as a deployer sees it: entries about the deployer's stacks, including removed ones, and about nodes. */
export function stackJournal(journal: JournalApi, deployer: Deployer): Partial<JournalApi> {
  const isProblemShown = problemFilterFor(deployer);
  const isShown = ({ fact, stack = "", node, services }: Entry): boolean => {
    if (fact.type === "problem") return isProblemShown({ ...fact, stack });
    const isOnlyAboutNode = Boolean(node) && !services;
    return deployer.mayDeploy(stack) || fact.type === "swarm-restored" || isOnlyAboutNode;
  };
  return {
    now: () => journal.now(),
    search(search) {
      if (search.stack) deployer.requireStack(search.stack);
      return journal.search({
        ...search,
        filter: (entry) => isShown(entry) && search.filter(entry),
      });
    },
  };
}

/**
 * The read calls of a deployer, with every list filtered to the deployer's stacks. Nodes, networks and the names of
 * secrets and configs stay visible, because clients look them up during a deploy.
 */
export function stackReads(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  const checkVisible = (kind: string, spec: Annotated): void => {
    if (deployer.owns(spec) || deployer.mayReadAll) return;
    const stack = stackOf(spec);
    const right = stack === "" ? "read" : `deploy=${stack}`;
    deployer.require([{ right, action: `access the ${kind} ${specName(spec)}` }]);
  };
  // Refuse a filter on another stack: an empty list would wrongly suggest that the stack does not exist.
  const checkFilters = (filters: ListFiltersInput | null | undefined): void => {
    for (const [key, stack] of filters?.labels?.map((label) => label.split("=")) ?? []) {
      if (key === stackLabel && stack) deployer.requireStack(stack);
    }
  };
  const serviceOf = (task: Task | null) => ({ annotations: task?.serviceAnnotations ?? null });
  return {
    getNode: (request) => cluster.getNode(request),
    listNodes: (request) => cluster.listNodes(request),
    getCluster: (request) => cluster.getCluster(request),
    listNetworks: (request) => cluster.listNetworks(request),
    getSecret: (request) => cluster.getSecret(request),
    listSecrets: (request) => cluster.listSecrets(request),
    listServiceCounts: (request) => cluster.listServiceCounts(request),
    async getService(request) {
      const response = await cluster.getService(request);
      checkVisible("service", response.service?.spec);
      return response;
    },
    async listServices(request) {
      checkFilters(request.filters);
      const response = await cluster.listServices(request);
      // Asking for another stack's service by its exact name is refused, instead of returning an empty list.
      const named = response.services.find(({ spec }) =>
        request.filters?.namePrefixes?.includes(specName(spec)),
      );
      if (named !== undefined) checkVisible("service", named.spec);
      return { ...response, services: response.services.filter(({ spec }) => deployer.owns(spec)) };
    },
    getSiteCa: (request) => cluster.getSiteCa(request),
    async listRoutes(request) {
      const response = await cluster.listRoutes(request);
      return {
        ...response,
        routes: response.routes.filter(({ stack }) => deployer.mayDeploy(stack)),
      };
    },
    async getRouteTop(request) {
      for (const ref of new Set(request.routes?.map(({ serviceId = "" }) => serviceId))) {
        checkVisible("requests of the service", (await cluster.getService({ ref })).service?.spec);
      }
      return cluster.getRouteTop(request);
    },
    async getTask(request) {
      const response = await cluster.getTask(request);
      checkVisible("tasks of the service", serviceOf(response.task));
      return response;
    },
    async listTasks(request) {
      checkFilters(request.filters);
      const response = await cluster.listTasks(request);
      return {
        ...response,
        tasks: response.tasks.filter((task) => deployer.owns(serviceOf(task))),
      };
    },
    async getMetricsHistory(request) {
      const { kind, ref = "" } = request;
      const task = kind === "task" ? (await cluster.getTask({ ref })).task : null;
      const service = kind === "service" ? (await cluster.getService({ ref })).service : null;
      checkVisible("metrics of the service", service?.spec ?? serviceOf(task));
      return cluster.getMetricsHistory({ ...request, ref: (service ?? task)?.id ?? "" });
    },
    /** Metrics time series ("curves" in the API). The leader filters them by the rights in the request. */
    async getCurves(request) {
      if (deployer.mayReadAll) return await cluster.getCurves(request);
      if (request.stack) deployer.requireStack(request.stack);
      return await cluster.getCurves({ ...request, deployer: { rights: deployer.deployRights } });
    },
    async listFailures({ ref = "" }) {
      const { service } = await cluster.getService({ ref });
      checkVisible("failures of the service", service?.spec);
      return cluster.listFailures({ ref: service?.id ?? "" });
    },
    async listProblems(request) {
      const { problems } = await cluster.listProblems(request);
      return { problems: problems.filter(problemFilterFor(deployer)) };
    },
    async listVolumes(request) {
      const { volumes } = await cluster.listVolumes(request);
      const names = await readStackNames(cluster, deployer);
      const needs = (volume: VolumeInfo) => rightsForVolume("access", volume, names);
      const visible = volumes.filter((volume) => deployer.has(needs(volume)));
      // Asking for a particular volume of another stack is refused, instead of returning an empty list.
      if (request.ref && visible.length === 0) deployer.require(volumes.flatMap(needs));
      return { volumes: visible };
    },
    async listExpiries(request) {
      const { expiries } = await cluster.listExpiries(request);
      // The ID of an expiry is the name of its stack.
      return { expiries: expiries.filter(({ id }) => deployer.mayDeploy(id)) };
    },
    async listReleases(request) {
      if (request.stack) deployer.requireStack(request.stack);
      const response = await cluster.listReleases(request);
      const releases = response.releases.filter(({ stack }) => deployer.mayDeploy(stack));
      return request.stack ? response : { releases, progress: [] };
    },
    async getConfig(request) {
      const response = await cluster.getConfig(request);
      checkVisible("config", response.config?.spec);
      return response;
    },
    async listConfigs(request) {
      const configs = (await cluster.listConfigs(request)).configs.map(({ spec, ...rest }) => ({
        ...rest,
        spec: spec === null || deployer.owns(spec) ? spec : { ...spec, data: Buffer.alloc(0) },
      }));
      return { configs };
    },
  };
}
