import { must } from "../../../base/assert.ts";
import type { Backend } from "../../backend.ts";
import { missingRightError, requiresAdmin } from "../refusal.ts";
import { authorizeBuild } from "./authorize-build.ts";
import {
  authorizeDebugImage,
  authorizeEntry,
  authorizeExec,
  authorizeTask,
  authorizeVolumeFiles,
} from "./authorize-operation.ts";
import type { Deployer } from "./deployer.ts";
import { stackContainers } from "./stack-containers.ts";
import { localEventsIn, stackJournal, swarmEventsIn } from "./stack-history.ts";
import { problemFilterFor, stackReads } from "./stack-reads.ts";
import { stackReleases } from "./stack-releases.ts";
import { stackVariables } from "./stack-variables.ts";
import { type Access, StackView } from "./stack-view.ts";
import { listPermittedBackups, stackVolumes } from "./stack-volumes.ts";
import { stackWrites } from "./stack-writes.ts";

/**
 * Wraps the backend with authorization for a deployer, a user who is limited to some stacks. Routes run on it
 * unchanged, so the checks apply to exactly the specs and objects that they use, however the request referred to them.
 */
export function stackBackend(backend: Backend, deployer: Deployer, access: Access): Backend {
  const { cluster, node, journal } = backend;
  const view = new StackView(deployer, access);
  const deploysAny = deployer.stacks.deploy.length > 0;
  // Deny by default: any method that is not in `allowed` throws, including methods added to the backend later.
  const allowOnly = <T extends object>(unrestricted: T, allowed: Partial<T>, action: string): T =>
    new Proxy(unrestricted, {
      get: (_, key) =>
        Reflect.get(allowed, key) ??
        (() => {
          throw missingRightError(deployer.user, requiresAdmin(action));
        }),
    });
  const { networks, images, containers, swarmImages, builder } = node;
  const checkStack = (stack: string): string => {
    deployer.requireStack(stack);
    return stack;
  };
  const manageNode = "manage this node";
  const local: Partial<Backend["node"]> = {
    info: () => node.info(),
    version: () => node.version(),
    swarmState: () => node.swarmState(),
    portWarnings: async (ports) => (await node.portWarnings?.(ports)) ?? [],
    checkLogPattern: (pattern) => node.checkLogPattern(pattern),
    // Logs of a service or task are authorized when the route looks it up. A stack is checked by name, because its logs
    // may outlive all of its objects.
    serviceLogs(request, signal) {
      const stack = request.stack?.name;
      if (stack !== undefined) view.requireStack(stack);
      return node.serviceLogs(request, signal);
    },
    events: (...args) => localEventsIn(view, node.events(...args)),
    async prepareRun(service, request) {
      await authorizeEntry(cluster, deployer, must(service.spec, "the service's spec"));
      return await node.prepareRun(service, request);
    },
    async execInTask(taskId, options) {
      await authorizeExec(cluster, deployer, taskId, options);
      return await node.execInTask(taskId, options);
    },
    async prepareRelay(request) {
      const { taskId = "", debug, volumeFiles } = request;
      if (volumeFiles) await authorizeVolumeFiles(cluster, deployer, volumeFiles);
      else await authorizeTask(cluster, deployer, taskId);
      if (debug) await authorizeDebugImage(cluster, deployer, debug);
      return await node.prepareRelay(request);
    },
    networks: allowOnly(
      networks,
      {
        list: async () => (deploysAny ? await networks.list() : []),
        swarmNetworks: () =>
          networks.swarmNetworks().filter(({ spec }) => deploysAny || view.shows(spec)),
      },
      "change the local networks of this node",
    ),
    repository: allowOnly(
      node.repository,
      {
        warnings: () => node.repository.warnings(problemFilterFor(view)),
        volumeBackups: (id, ...rest) =>
          listPermittedBackups(cluster, view, id, () => node.repository.volumeBackups(id, ...rest)),
        openBackup: (...args) => node.repository.openBackup(...args), // Authorized when the route lists the backups.
      },
      "manage the repository",
    ),
    builder: allowOnly(
      builder,
      {
        build: async (request, ...rest) =>
          builder.build(await authorizeBuild(cluster, deployer, request), ...rest),
      },
      manageNode,
    ),
    buildSessions: allowOnly(
      node.buildSessions,
      {
        prepare: async (request, ...rest) =>
          node.buildSessions.prepare(await authorizeBuild(cluster, deployer, request), ...rest),
      },
      manageNode,
    ),
    buildKit: allowOnly(
      node.buildKit,
      { startTrace: () => node.buildKit.startTrace() },
      "use a session of BuildKit",
    ),
    projectArchives: {
      find: async (stack, keys) => node.projectArchives.find(checkStack(stack), keys),
      compare: async (stack, ...rest) => node.projectArchives.compare(checkStack(stack), ...rest),
      read: async (stack, ...rest) => node.projectArchives.read(checkStack(stack), ...rest),
      store: async (stack, ...rest) => node.projectArchives.store(checkStack(stack), ...rest),
    },
    containers: allowOnly(containers, stackContainers(backend, deployer), manageNode),
    images: allowOnly(
      images,
      {
        list: async () => [],
        login: (...args) => images.login(...args),
        inspectRemote: (...args) => images.inspectRemote(...args),
        knownTraits: (reference) => images.knownTraits(reference),
        resolveDigest: (...args) => images.resolveDigest(...args),
      },
      manageNode,
    ),
    swarmImages: allowOnly(
      swarmImages,
      { resolve: (...args) => swarmImages.resolve(...args) },
      manageNode,
    ),
  };
  const calls: Partial<Backend["cluster"]> = {
    watch: (signal) => swarmEventsIn(view, cluster.watch(signal)),
    ...stackReads(cluster, view),
    ...stackWrites(cluster, deployer),
    ...stackVariables(cluster, view),
    ...stackVolumes(cluster, deployer),
    ...stackReleases(cluster, deployer),
  };
  return {
    cluster: allowOnly(cluster, calls, "manage the cluster"),
    node: allowOnly(node, local, manageNode),
    journal() {
      const unrestricted = journal?.();
      return (
        unrestricted &&
        allowOnly(unrestricted, stackJournal(unrestricted, view), "write to the journal")
      );
    },
  };
}
