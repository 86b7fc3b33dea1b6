import { must } from "../../base/assert.ts";
import type { LocalNetworks } from "../../local-networks/local-networks.ts";
import type { LocalNetwork } from "../../local-networks/local-state.ts";
import { freeLink, type LocalEndpointRequest } from "../../local-networks/plan-new-endpoint.ts";
import { requestedLinkName } from "../../model/containers/endpoint-options.ts";
import type { SandboxRequest } from "../../worker/containers/container-networks.ts";
import type { AttachmentGrant } from "../../worker/executor/attachment-tasks.ts";
import { localRequest } from "./endpoints.ts";
import { type Gateway, needsGateway } from "./gateway-bridge.ts";
import type { SwarmEndpoints } from "./swarm-endpoints.ts";

export interface OpenSandboxDeps {
  readonly local: LocalNetworks;
  readonly swarm: SwarmEndpoints;
  readonly gateway: Gateway;
  /** The network of this node with this full id or name. */
  readonly findLocal: (network: string) => LocalNetwork | undefined;
}

/**
 * Creates a container's network namespace and interfaces. `grants` hold the addresses that the leader assigned on
 * overlays.
 */
export async function openSandbox(
  container: SandboxRequest,
  grants: readonly AttachmentGrant[],
  deps: OpenSandboxDeps,
): Promise<void> {
  const { local, swarm, findLocal } = deps;
  const { id, name, hostname, ports, blocksMetadata } = container;
  const localEndpoints = container.endpoints.filter(
    ({ network }) => findLocal(network) !== undefined,
  );
  const swarmEndpoints = container.endpoints.filter(
    (endpoint) => !localEndpoints.includes(endpoint),
  );
  const swarmInterfaceNames: string[] = [];
  // Generated interface names must avoid the names that other endpoints request explicitly.
  const requestedNames = container.endpoints.flatMap(
    ({ options = {} }) => requestedLinkName(options) ?? [],
  );
  const reservedNamesFor = ({ options = {} }: Pick<LocalEndpointRequest, "options">) =>
    requestedLinkName(options) === undefined
      ? [...swarmInterfaceNames, ...requestedNames]
      : swarmInterfaceNames;
  for (const endpoint of swarmEndpoints)
    swarmInterfaceNames.push(freeLink(reservedNamesFor(endpoint), endpoint.options));
  const hasIpv6 = grants.some(({ address6 }) => address6 !== undefined);
  const localNetworks = localEndpoints.map(({ network, options }) => ({
    ...must(findLocal(network), network),
    options,
  }));
  const assigned = swarm.assigned();
  const swarmNetworks = grants.flatMap(({ networkId }, index) => {
    const network = assigned?.network.get(networkId);
    return network === undefined ? [] : { ...network, options: swarmEndpoints[index]?.options };
  });
  const gateway = needsGateway(localNetworks, swarmNetworks)
    ? [await deps.gateway.request(hasIpv6)]
    : [];
  // The containers that `--link` refers to.
  const linkedIds = container.links?.flatMap(({ target }) => target?.id ?? []) ?? [];
  await local.sandboxes.open({
    containerId: id,
    name,
    hostname,
    endpoints: [
      ...localEndpoints.map((endpoint) =>
        localRequest(must(findLocal(endpoint.network), endpoint.network).id, endpoint),
      ),
      ...gateway,
    ].map((request) => ({ ...request, takenLinks: reservedNamesFor(request) })),
    ports,
    ...(linkedIds.length > 0 && { linkedIds }),
    ...(blocksMetadata && { blocksMetadata }),
  });
  for (const [index, grant] of grants.entries()) {
    const interfaceName = must(swarmInterfaceNames[index], "the name of a link");
    await swarm.link(id, local.path(id), grant, interfaceName, swarmEndpoints[index]?.options);
  }
}
