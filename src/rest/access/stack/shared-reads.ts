import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import type { Annotated } from "./deployer.ts";
import type { StackView } from "./stack-view.ts";

type Listed = { readonly id: string; readonly spec: Annotated };

/**
 * The read calls for what stacks share. Everybody sees the nodes. Deployers also see all networks and the names of all
 * secrets and configs, because a deploy looks them up. Others see only those that their stacks have or use.
 */
export function sharedReads(cluster: ClusterApi, view: StackView): Partial<ClusterApi> {
  const shownAmong = async <T extends Listed>(objects: readonly T[]): Promise<T[]> => {
    if (view.deployer.stacks.deploy.length > 0) return [...objects];
    const used = await usedIds(cluster, view);
    return objects.filter(({ id, spec }) => view.shows(spec) || used.has(id));
  };
  return {
    getNode: (request) => cluster.getNode(request),
    listNodes: (request) => cluster.listNodes(request),
    getCluster: (request) => cluster.getCluster(request),
    getSiteCa: (request) => cluster.getSiteCa(request),
    listServiceCounts: (request) => cluster.listServiceCounts(request),
    async listNetworks(request) {
      const response = await cluster.listNetworks(request);
      return { ...response, networks: await shownAmong(response.networks) };
    },
    async getSecret(request) {
      const response = await cluster.getSecret(request);
      const { secret } = response;
      if (secret && (await shownAmong([secret])).length === 0)
        view.requireShown("secret", secret.spec);
      return response;
    },
    async listSecrets(request) {
      const response = await cluster.listSecrets(request);
      return { ...response, secrets: await shownAmong(response.secrets) };
    },
    async listConfigs(request) {
      const listed = await shownAmong((await cluster.listConfigs(request)).configs);
      const configs = listed.map(({ spec, ...rest }) => ({
        ...rest,
        spec: spec === null || view.shows(spec) ? spec : { ...spec, data: Buffer.alloc(0) },
      }));
      return { configs };
    },
  };
}

/** The networks, secrets and configs that the services in view refer to. */
async function usedIds(cluster: ClusterApi, view: StackView): Promise<Set<string>> {
  const { services } = await cluster.listServices({ filters: noFilters });
  return new Set(
    services
      .filter(({ spec }) => view.shows(spec))
      .flatMap(({ spec, endpoint }) => [
        ...(spec?.task?.networks ?? []).map(({ target }) => target),
        ...(endpoint?.virtualIps ?? []).map(({ networkId }) => networkId),
        ...(spec?.task?.container?.secrets ?? []).map(({ secretId }) => secretId),
        ...(spec?.task?.container?.configs ?? []).map(({ configId }) => configId),
      ]),
  );
}
