import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { must } from "../../../base/assert.ts";
import { retry } from "../../../base/async/retry.ts";
import { isClusterError } from "../../../base/errors.ts";
import type { CreateReleaseRequestInput } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { CreateReleaseResponse } from "../../../gen/skep/CreateReleaseResponse.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { hasSucceeded } from "../../../model/releases.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { withDefaults } from "../../translate/services/service-defaults.ts";
import { serviceSpecJson } from "../../translate/services/service-spec.ts";
import { authorizeSpec, onlyScales, readStackNames } from "./authorize-service.ts";
import { withMarkedKey, withPlainKey } from "./build-keys.ts";
import type { Deployer } from "./deployer.ts";
import { rightsForDropping } from "./dropped-settings.ts";
import { rightsForNetwork, rightsForService } from "./required-rights.ts";
import type { StackNames } from "./stack-names.ts";

/**
 * The request is retried, since the autoscaler or another user may change a service between authorization and write.
 */
const attemptsMax = 3;

/** The release calls of a deployer. The leader lets a release change only objects that carry its stack's label. */
export function stackReleases(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  const checkStack = <R extends { stack?: string }>(request: R): R => {
    const { stack = "" } = request;
    deployer.requireStack(stack);
    return request;
  };
  return {
    async listBuiltImages(request) {
      const { images } = await cluster.listBuiltImages(checkStack(request));
      return { images: images.map(withPlainKey) };
    },
    queueDeploy: async (request) => cluster.queueDeploy(checkStack(request)),
    lendLogins: async (request) => cluster.lendLogins(checkStack(request)),
    cancelRelease: async (request) => cluster.cancelRelease(checkStack(request)),
    endStack: async (request) => cluster.endStack(checkStack(request)),
    removeStack: async (request) => cluster.removeStack(checkStack(request)),
    removeReleases: async (request) => cluster.removeReleases(checkStack(request)),
    async createRelease(original) {
      const { images } = await cluster.listBuiltImages({ stack: checkStack(original).stack ?? "" });
      const services = (original.services ?? []).map((step) => withMarkedKey(step, images));
      const request = { ...original, services, isLimited: true };
      return await retry(() => authorizeAndCreate(cluster, deployer, request), {
        when: (error) => isClusterError(error, "OUT_OF_DATE"),
        attemptsMax,
      });
    },
  };
}

// Authorizes what a dry run on the leader says would be written, which also works for rollbacks. The real request
// carries the dry run's `basis` token, so it fails with OUT_OF_DATE if the state has changed since.
async function authorizeAndCreate(
  cluster: ClusterApi,
  deployer: Deployer,
  request: CreateReleaseRequestInput,
): Promise<CreateReleaseResponse> {
  if (request.secrets?.some((spec) => spec.driver?.name)) {
    deployer.require([{ right: "admin", action: "use a secret driver" }]);
  }
  const names = await readStackNames(cluster, deployer);
  // `keptServices` are those that the release leaves unchanged.
  const plan = (keptServices: string[]) =>
    cluster.createRelease({ ...request, keptServices, isDryRun: true });
  let planned = await plan([]);
  // An empty basis means that this is a retry of a request whose release already exists.
  if (planned.basis === "") return planned;
  const keptServices = planned.isUnchanged
    ? []
    : await findServicesToKeep(cluster, deployer, releaseOf(planned), names);
  if (keptServices.length > 0) planned = await plan(keptServices);
  if (!planned.isUnchanged) {
    const release = releaseOf(planned);
    const authorize = (recorder: Deployer) => authorizeRelease(cluster, recorder, release, names);
    deployer.require(await deployer.collectMissingRights(release.stack, authorize));
  }
  const response = await cluster.createRelease({ ...request, keptServices, basis: planned.basis });
  const notes = keptServices.map(
    (name) => `service ${name} stays as it is, with the settings that an administrator gave it`,
  );
  return { ...response, warnings: [...response.warnings, ...notes] };
}

async function authorizeRelease(
  cluster: ClusterApi,
  deployer: Deployer,
  release: Release,
  names: StackNames,
): Promise<void> {
  for (const { spec, isNew } of release.networks) {
    if (isNew)
      deployer.require([
        ...names.rightsForNewName("network", spec),
        ...rightsForNetwork(spec ?? {}),
      ]);
  }
  for (const { table, name, outcome } of release.files) {
    const annotations = { name, labels: { [stackLabel]: release.stack } };
    if (outcome === "created") deployer.require(names.rightsForNewName(table, { annotations }));
  }
  for (const { action, spec, before } of release.steps) {
    // These steps write no new spec.
    if (spec === null || action === "STEP_KEEP" || action === "STEP_RETRY") continue;
    if (before === null) deployer.require(names.rightsForNewName("service", spec));
    else if (onlyScales(before, spec)) continue;
    else if (release.rollbackTo === 0) deployer.require(rightsForDropping(before, spec));
    await authorizeSpec(cluster, deployer, withoutOwnObjects(spec, release));
  }
}

/**
 * Names the services that the deployer has not changed but that have admin-only settings. The release leaves them as
 * is.
 */
async function findServicesToKeep(
  cluster: ClusterApi,
  deployer: Deployer,
  { stack, steps }: Release,
  names: StackNames,
): Promise<string[]> {
  const privileged = steps.filter(
    ({ action, spec, before }) =>
      (action === "STEP_UPDATE" || action === "STEP_RECORD") &&
      before !== null &&
      !deployer.has([
        ...rightsForService(before, names),
        ...(spec ? rightsForDropping(before, spec) : []),
      ]),
  );
  if (privileged.length === 0) return [];
  const lastSuccessful = (await cluster.listReleases({ stack })).releases.find(hasSucceeded);
  // `spec` is what the deployer sends, and `before` is the service's current spec.
  const isUnchanged = ({ name, spec, before }: ReleaseStep): boolean => {
    const released = lastSuccessful?.steps.find((step) => step.name === name)?.spec;
    // Also compare without bind mounts: the last release contains them if an administrator deployed them, as the
    // console's editor does.
    return [released ?? null, withoutBinds(before)].some((candidate) =>
      isDeepStrictEqual(settingsOf(spec, candidate), settingsOf(candidate, candidate)),
    );
  };
  return privileged.filter(isUnchanged).map(({ name }) => name);
}

// The release's own networks, secrets and configs need no right, and may not exist yet to be looked up.
function withoutOwnObjects(spec: ServiceSpec, { networks, files }: Release): ServiceSpec {
  const { task } = spec;
  if (!task?.container) return spec;
  const ownIds = new Set(
    [...files, ...networks.filter((network) => network.spec)].map(({ id }) => id),
  );
  const container = {
    ...task.container,
    secrets: task.container.secrets.filter(({ secretId }) => !ownIds.has(secretId)),
    configs: task.container.configs.filter(({ configId }) => !ownIds.has(configId)),
  };
  const others = task.networks.filter(({ target }) => !ownIds.has(target));
  return { ...spec, task: { ...task, container, networks: others } };
}

function withoutBinds(spec: ServiceSpec | null): ServiceSpec | null {
  if (!spec?.task?.container) return spec;
  const mounts = spec.task.container.mounts.filter(({ type }) => type !== "BIND");
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, mounts } } };
}

// Normalizes a spec for comparison. A manual update may have filled in defaults or bumped `forceUpdate`.
function settingsOf(spec: ServiceSpec | null, stored: ServiceSpec | null): unknown {
  const settings = spec && { ...spec, task: spec.task && { ...spec.task, forceUpdate: 0 } };
  return settings && serviceSpecJson(withDefaults(settings, stored ?? settings));
}

function releaseOf({ release }: CreateReleaseResponse): Release {
  return must(release, "the release");
}
