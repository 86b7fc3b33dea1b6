import { must } from "../../../base/assert.ts";
import type { Backend } from "../../backend.ts";
import { admin, lacks } from "../refusal.ts";
import type { Deployer } from "./deployer.ts";
import { judgeBuild } from "./judge-build.ts";
import { judgeSpec } from "./judge-service.ts";
import { shownTo, stackJournal, stackReads } from "./stack-reads.ts";
import { stackReleases } from "./stack-releases.ts";
import { stackVariables } from "./stack-variables.ts";
import { ownBackups, stackVolumes } from "./stack-volumes.ts";
import { stackWrites } from "./stack-writes.ts";

/**
 * The backend as a deployer may use it. The routes run on it unchanged, so it judges exactly the specs and objects that
 * they use, however the request spelled them.
 */
export function stackBackend({ cluster, node, journal }: Backend, deployer: Deployer): Backend {
  // Every member that is not named refuses, also one that is added to the backend later.
  const only = <T extends object>(whole: T, allowed: Partial<T>, action: string): T =>
    new Proxy(whole, {
      get: (_, key) =>
        Reflect.get(allowed, key) ??
        (() => {
          throw lacks(deployer.user, admin(action));
        }),
    });
  const { networks, images, containers, swarmImages, builder } = node;
  const own = (stack: string): string => {
    deployer.requireStack(stack);
    return stack;
  };
  const manageNode = "manage this node";
  const local: Partial<Backend["node"]> = {
    info: () => node.info(),
    version: () => node.version(),
    swarmState: () => node.swarmState(),
    portWarnings: async (ports) => (await node.portWarnings?.(ports)) ?? [],
    checkLogPattern: (pattern, scope) => node.checkLogPattern(pattern, scope),
    // The routes read a service or task first. A stack may have nothing left but its logs.
    serviceLogs(request, signal) {
      const stack = request.stack?.name;
      if (stack !== undefined) deployer.requireStack(stack);
      return node.serviceLogs(request, signal);
    },
    // The command can do what the spec allows, so the user must be able to deploy that spec.
    async prepareRun(service, request) {
      await judgeSpec(cluster, deployer, must(service.spec, "the service's spec"));
      return await node.prepareRun(service, request);
    },
    networks: only(
      networks,
      { list: () => networks.list(), ofSwarm: () => networks.ofSwarm() },
      "change the local networks of this node",
    ),
    repository: only(
      node.repository,
      {
        warnings: () => node.repository.warnings(shownTo(deployer)),
        volumeBackups: (id, signal) =>
          ownBackups(cluster, deployer, id, () => node.repository.volumeBackups(id, signal)),
        openBackup: (...args) => node.repository.openBackup(...args), // The route lists the backups first.
      },
      "manage the repository",
    ),
    builder: only(
      builder,
      {
        build: async (request, ...rest) =>
          builder.build(await judgeBuild(cluster, deployer, request), ...rest),
      },
      manageNode,
    ),
    buildSessions: only(
      node.buildSessions,
      {
        prepare: async (request, ...rest) =>
          node.buildSessions.prepare(await judgeBuild(cluster, deployer, request), ...rest),
      },
      manageNode,
    ),
    buildKit: only(
      node.buildKit,
      { startTrace: () => node.buildKit.startTrace() },
      "use a session of BuildKit",
    ),
    projectArchives: {
      find: async (stack, keys) => node.projectArchives.find(own(stack), keys),
      compare: async (stack, ...rest) => node.projectArchives.compare(own(stack), ...rest),
      read: async (stack, ...rest) => node.projectArchives.read(own(stack), ...rest),
      store: async (stack, ...rest) => node.projectArchives.store(own(stack), ...rest),
    },
    containers: only(containers, { list: async () => [] }, manageNode),
    images: only(
      images,
      {
        list: async () => [],
        login: (...args) => images.login(...args),
        inspectRemote: (...args) => images.inspectRemote(...args),
        resolveDigest: (...args) => images.resolveDigest(...args),
      },
      manageNode,
    ),
    swarmImages: only(
      swarmImages,
      { resolve: (...args) => swarmImages.resolve(...args) },
      manageNode,
    ),
  };
  const calls = {
    ...stackReads(cluster, deployer),
    ...stackWrites(cluster, deployer),
    ...stackVariables(cluster, deployer),
    ...stackVolumes(cluster, deployer),
    ...stackReleases(cluster, deployer),
  };
  return {
    cluster: only(cluster, calls, "manage the cluster"),
    node: only(node, local, manageNode),
    journal() {
      const whole = journal?.();
      return whole && only(whole, stackJournal(whole, deployer), "read the events");
    },
  };
}
