import { must } from "../../../base/assert.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../gen/skep/ServiceSpec.ts";
import { specName } from "../../../model/object-name.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { restrictContentChange } from "./authorize-content.ts";
import { authorizeEntry } from "./authorize-operation.ts";
import {
  authorizeDryRunSpec,
  authorizeSpec,
  authorizeUpdate,
  differsOnlyInMode,
  readStackNames,
} from "./authorize-service.ts";
import type { Annotated, Deployer } from "./deployer.ts";
import { rightsForDropping } from "./dropped-settings.ts";
import { rightsForNetwork } from "./required-rights.ts";

/** The write calls of a deployer. Each looks up its object, authorizes the change, and then applies it by ID. */
export function stackWrites(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  const requireOwned = <T extends { spec: Annotated }>(kind: string, object: T | null): T => {
    deployer.requireOwn(`change the ${kind}`, object?.spec);
    return must(object, `the ${kind}`);
  };
  const getOwnedService = async (ref = "", withRevisions = false) =>
    requireOwned("service", (await cluster.getService({ ref, withRevisions })).service);
  const runnableServiceId = async (ref = "") => {
    const { id, spec } = must((await cluster.getService({ ref })).service, "the service");
    await authorizeEntry(cluster, deployer, asFullSpec(spec));
    return id;
  };
  const getOwnedNetwork = async (ref = "") =>
    requireOwned("network", (await cluster.getNetwork({ ref })).network);
  const getOwnedSecret = async (ref = "") =>
    requireOwned("secret", (await cluster.getSecret({ ref })).secret);
  const getOwnedConfig = async (ref = "") =>
    requireOwned("config", (await cluster.getConfig({ ref })).config);
  const checkNew = async (kind: string, spec: Annotated): Promise<void> => {
    deployer.requireOwn(`create the ${kind}`, spec);
    deployer.require((await readStackNames(cluster, deployer)).rightsForNewName(kind, spec));
  };
  return {
    async createService({ spec, ...rest }) {
      await checkNew("service", spec);
      return cluster.createService({
        ...rest,
        spec: await authorizeSpec(cluster, deployer, asFullSpec(spec)),
      });
    },
    async updateService(request) {
      const fullRequest = { ...request, spec: asFullSpec(request.spec) };
      return cluster.updateService(
        await authorizeUpdate(
          cluster,
          deployer,
          await getOwnedService(request.serviceId, request.rollback),
          fullRequest,
        ),
      );
    },
    removeService: async (request) =>
      cluster.removeService({ ...request, ref: (await getOwnedService(request.ref)).id }),
    rebalanceService: async ({ ref }) =>
      cluster.rebalanceService({ ref: (await getOwnedService(ref)).id }),
    setServiceStopped: async (request) =>
      cluster.setServiceStopped({ ...request, ref: (await getOwnedService(request.ref)).id }),
    setUpdatePaused: async (request) =>
      cluster.setUpdatePaused({ ...request, ref: (await getOwnedService(request.ref)).id }),
    triggerRun: async (request) =>
      cluster.triggerRun({ ...request, ref: await runnableServiceId(request.ref) }),
    async startDetachedRun({ oneOff, ...command }) {
      const serviceId = await runnableServiceId(oneOff?.serviceId);
      return cluster.startDetachedRun({ ...command, oneOff: { ...oneOff, serviceId } });
    },
    cancelRun: async (request) =>
      cluster.cancelRun({ ...request, ref: (await getOwnedService(request.ref)).id }),
    async setMaintenance(request) {
      const { routes } = await cluster.listRoutes({});
      for (const host of request.hosts ?? []) {
        const stacks = routes.flatMap(({ route, stack }) =>
          route?.host === host.toLowerCase() ? stack : [],
        );
        const action = `change the maintenance of ${host}, which no stack of this user routes`;
        if (stacks.length === 0 || !stacks.every((stack) => deployer.mayDeploy(stack)))
          deployer.require([{ right: "admin", action }]);
      }
      return cluster.setMaintenance(request);
    },
    async createNetwork(request) {
      await checkNew("network", request.spec);
      deployer.require(rightsForNetwork(request.spec ?? {}));
      return cluster.createNetwork(request);
    },
    updateNetwork: async (request) =>
      cluster.updateNetwork({ ...request, ref: (await getOwnedNetwork(request.ref)).id }),
    removeNetwork: async ({ ref }) =>
      cluster.removeNetwork({ ref: (await getOwnedNetwork(ref)).id }),
    async createSecret(request) {
      await checkNew("secret", request.spec);
      if (request.spec?.driver?.name)
        deployer.require([{ right: "admin", action: "use a secret driver" }]);
      return cluster.createSecret(request);
    },
    async updateSecret(request) {
      const { id, spec } = await getOwnedSecret(request.secretId);
      deployer.requireOwn("store the secret", request.spec);
      const limit = await restrictContentChange(cluster, deployer, specName(spec), request.content);
      return cluster.updateSecret({ ...request, ...limit, secretId: id });
    },
    removeSecret: async ({ ref }) => cluster.removeSecret({ ref: (await getOwnedSecret(ref)).id }),
    async createConfig(request) {
      await checkNew("config", request.spec);
      return cluster.createConfig(request);
    },
    async updateConfig(request) {
      const { id, spec } = await getOwnedConfig(request.configId);
      deployer.requireOwn("store the config", request.spec);
      const limit = await restrictContentChange(cluster, deployer, specName(spec), request.content);
      return cluster.updateConfig({ ...request, ...limit, configId: id });
    },
    removeConfig: async ({ ref }) => cluster.removeConfig({ ref: (await getOwnedConfig(ref)).id }),
    async dryRun(request) {
      const names = await readStackNames(cluster, deployer);
      const { services } = await cluster.listServices({ filters: noFilters });
      for (const spec of request.services ?? []) {
        deployer.requireOwn("deploy the service", spec);
        deployer.require(names.rightsForNewName("service", spec));
        const existing = services.find(
          (candidate) => specName(candidate.spec) === specName(spec),
        )?.spec;
        if (existing) deployer.require(rightsForDropping(existing, asFullSpec(spec)));
        if (!existing || !differsOnlyInMode(existing, asFullSpec(spec)))
          await authorizeDryRunSpec(cluster, deployer, asFullSpec(spec));
      }
      // The response reveals whether a secret has the given data, which would let the caller confirm a guess.
      const compared = new Set(request.secrets?.map((spec) => specName(spec).toLowerCase()));
      for (const { spec } of (await cluster.listSecrets({ filters: noFilters })).secrets) {
        if (compared.has(specName(spec).toLowerCase()))
          deployer.requireOwn("compare the secret", spec);
      }
      const configNames = new Set(request.configs?.map((spec) => specName(spec).toLowerCase()));
      for (const name of configNames) await getOwnedConfig(name);
      const response = await cluster.dryRun(request);
      // A dry run may simulate removing or stopping other stacks' services, so filter the findings.
      const items = response.findings?.items.filter(({ stack }) => deployer.mayDeploy(stack));
      return items ? { ...response, findings: { items } } : response;
    },
  };
}

// ClusterApi demands specs with all fields, although its generated types allow less.
function asFullSpec(spec: ServiceSpecInput | null | undefined): ServiceSpec {
  return must(spec, "the service's spec") as ServiceSpec;
}
