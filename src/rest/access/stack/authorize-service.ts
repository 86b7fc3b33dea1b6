import { isDeepStrictEqual } from "node:util";
import { must } from "../../../base/assert.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { NetworkAttachmentConfig } from "../../../gen/skep/NetworkAttachmentConfig.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequestInput } from "../../../gen/skep/UpdateServiceRequest.ts";
import { isAccepted } from "../../../model/guard-answers.ts";
import { findForeignBuild } from "../../../model/images/foreign-builds.ts";
import { hostNetwork } from "../../../model/networks/host-network.ts";
import { keepMetadataAccess } from "../../../model/networks/metadata-rollback.ts";
import { specName } from "../../../model/object-name.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";
import {
  revisionHistoryOf,
  specAfterRollback,
  specOfRevision,
} from "../../../model/specs/revisions.ts";
import { withStoredLogin } from "../../../platform/images/model/stored-login.ts";
import { filesOfRoutes, type RouteFile } from "../../../platform/sites/model/route-options.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { withDefaults } from "../../translate/services/service-defaults.ts";
import { serviceSpecJson } from "../../translate/services/service-spec.ts";
import { requiresAdmin } from "../refusal.ts";
import type { Annotated, Deployer } from "./deployer.ts";
import { rightsForDropping } from "./dropped-settings.ts";
import { readForeignBuilds } from "./foreign-builds.ts";
import { rightsForService } from "./required-rights.ts";
import { StackNames } from "./stack-names.ts";

/** Loads the cluster's services and volumes, to determine which names belong to the deployer's stacks. */
export async function readStackNames(cluster: ClusterApi, deployer: Deployer): Promise<StackNames> {
  const { services } = await cluster.listServices({ filters: noFilters });
  const { volumes } = await cluster.listVolumes({ ref: "" });
  return new StackNames(
    deployer,
    services.flatMap(({ spec }) => spec ?? []),
    volumes,
  );
}

/**
 * Throws a Refusal if the spec exceeds the user's rights. The returned spec refers to the checked networks by ID,
 * because a name could resolve to another network a moment later.
 */
export async function authorizeSpec(
  cluster: ClusterApi,
  deployer: Deployer,
  spec: ServiceSpec,
): Promise<ServiceSpec> {
  deployer.requireOwn("deploy the service", spec);
  const names = await readStackNames(cluster, deployer);
  deployer.require(rightsForService(spec, names));
  for (const { host } of routesOf(spec.annotations?.labels)) {
    if (deployer.mayRoute(host)) continue;
    deployer.require([{ right: `route=${host}`, action: `route ${host} to ${specName(spec)}` }]);
  }
  await authorizeDataPathPort(cluster, deployer, spec);
  await authorizeImage(cluster, deployer, spec, names);
  if (spec.task === null) return spec;
  const requireAccess = (kind: string, used: Annotated): void => {
    if (deployer.owns(used)) return;
    const name = specName(used);
    deployer.require([
      { right: `${kind}=${name}`, action: `use the ${kind} ${name} in ${specName(spec)}` },
    ]);
  };
  for (const { secretId: ref } of spec.task.container?.secrets ?? []) {
    requireAccess("secret", (await cluster.getSecret({ ref })).secret?.spec);
  }
  for (const { configId: ref } of spec.task.container?.configs ?? []) {
    requireAccess("config", (await cluster.getConfig({ ref })).config?.spec);
  }
  for (const file of filesOfRoutes(routesOf(spec.annotations?.labels))) {
    for (const used of await findRouteFileSpecs(cluster, file)) requireAccess(file.kind, used);
  }
  const networks: NetworkAttachmentConfig[] = [];
  for (const attachment of spec.task.networks) {
    // `rightsForService` has already refused the host network, which is not in the store. Only a deployer that collects
    // missing rights instead of throwing gets here with it, and the returned spec is then discarded.
    if (attachment.target === hostNetwork) continue;
    const network = must(
      (await cluster.getNetwork({ ref: attachment.target })).network,
      "the network",
    );
    requireAccess("network", network.spec);
    const conflictingAlias = attachment.aliases.find((alias) => names.isForeignService(alias));
    if (conflictingAlias !== undefined && !deployer.owns(network.spec)) {
      deployer.require([
        requiresAdmin(
          `use the name of the service ${conflictingAlias} as an alias on a shared network`,
        ),
      ]);
    }
    networks.push({ ...attachment, target: network.id });
  }
  return { ...spec, task: { ...spec.task, networks } };
}

/** Like `authorizeSpec`, for a dry run, which may name networks, secrets and configs that do not exist yet. */
export async function authorizeDryRunSpec(
  cluster: ClusterApi,
  deployer: Deployer,
  spec: ServiceSpec,
): Promise<void> {
  const { task } = spec;
  if (!task?.container) return; // The leader rejects such a spec as invalid.
  const existing = (await cluster.listNetworks({ filters: noFilters })).networks;
  const known = new Set([
    hostNetwork,
    ...existing.flatMap((network) => [network.id, specName(network.spec)]),
  ]);
  const networks = task.networks.filter(({ target }) => known.has(target));
  // Secrets and configs that do not exist yet have no ID.
  const secrets = task.container.secrets.filter(({ secretId }) => secretId !== "");
  const configs = task.container.configs.filter(({ configId }) => configId !== "");
  const container = { ...task.container, secrets, configs };
  await authorizeSpec(cluster, deployer, { ...spec, task: { ...task, networks, container } });
}

/**
 * Authorizes the spec that `service` would have after an update or a rollback, and returns the request to send. For a
 * rollback, `service` must have the specs of its revisions.
 */
export async function authorizeUpdate(
  cluster: ClusterApi,
  deployer: Deployer,
  service: Service,
  request: UpdateServiceRequestInput & { spec: ServiceSpec },
): Promise<UpdateServiceRequestInput> {
  // With a future version index, the leader could apply the request to a different spec than the one checked here.
  if (Number(request.version?.index) > (service.meta?.version?.index ?? 0)) {
    throw new ClusterError("OUT_OF_DATE", "update out of sequence");
  }
  const pinned = { ...request, serviceId: service.id };
  const current = must(service.spec, "the service's spec");
  if (request.rollback) {
    const rollbackTo = Number(request.rollbackTo ?? 0);
    const restored =
      rollbackTo > 0 ? specOfRevision(service, rollbackTo) : specAfterRollback(service);
    if (restored !== null) {
      const { spec } = keepMetadataAccess(restored, service, (name) => isAccepted(request, name));
      await authorizeSpec(cluster, deployer, spec);
    }
    // The outcome of a scaling changes the target, but not the version that the request names.
    return { ...pinned, authorizedTarget: rollbackTo || revisionHistoryOf(service).target };
  }
  deployer.require(rightsForDropping(current, request.spec));
  const spec = onlyScales(current, request.spec)
    ? request.spec
    : await authorizeSpec(cluster, deployer, request.spec);
  const loginSource = request.registryAuthFrom === "previous-spec" ? service.previousSpec : current;
  return { ...pinned, spec: withStoredLogin(spec, loginSource) };
}

// Finds the secret or config that a route refers to. If there is none, no right is needed: either the same release
// creates it, or the leader rejects the spec.
async function findRouteFileSpecs(
  cluster: ClusterApi,
  { kind, name }: RouteFile,
): Promise<Annotated[]> {
  const all =
    kind === "secret"
      ? (await cluster.listSecrets({ filters: noFilters })).secrets
      : (await cluster.listConfigs({ filters: noFilters, dataBytesMax: 1 })).configs;
  return all
    .map(({ spec }) => spec)
    .filter((spec) => specName(spec).toLowerCase() === name.toLowerCase());
}

// An image that one of the user's services runs already stays usable, since an administrator may have chosen it.
async function authorizeImage(
  cluster: ClusterApi,
  deployer: Deployer,
  spec: ServiceSpec,
  names: StackNames,
): Promise<void> {
  const image = spec.task?.container?.image ?? "";
  if (image === "" || names.runsImage(image)) return;
  const stack = findForeignBuild(await readForeignBuilds(cluster, deployer), image)?.stack;
  if (stack === undefined) return;
  const action = `run an image that the stack ${stack} has built in ${specName(spec)}; an administrator can share it with a second tag`;
  deployer.require([{ right: `deploy=${stack}`, action }]);
}

// `rightsForService` knows only the default VXLAN port, but a swarm may be configured with another.
async function authorizeDataPathPort(
  cluster: ClusterApi,
  deployer: Deployer,
  { endpoint }: ServiceSpec,
): Promise<void> {
  const udp = endpoint?.ports.filter(({ protocol }) => protocol === "UDP") ?? [];
  if (udp.length === 0) return;
  const port = (await cluster.getCluster({})).cluster?.networkDefaults?.vxlanPort;
  if (port && udp.some(({ publishedPort }) => publishedPort === port)) {
    deployer.require([{ right: `port=${port}`, action: `publish the port ${port}` }]);
  }
}

/**
 * Whether the update only scales the service. That is allowed even if it has admin-only settings, such as a bind mount.
 * A change from another mode to replicated passes too, but the leader rejects every change of mode.
 */
export function onlyScales(current: ServiceSpec, desired: ServiceSpec): boolean {
  return Boolean(desired.replicated) && differsOnlyInMode(current, desired);
}

export function differsOnlyInMode(current: ServiceSpec, desired: ServiceSpec): boolean {
  const withoutMode = (spec: ServiceSpec) => ({
    ...serviceSpecJson(withDefaults(spec, current)),
    Mode: {},
  });
  return isDeepStrictEqual(withoutMode(current), withoutMode(desired));
}
