import { AnnouncingLink } from "../overlay/probes/announcing-link.ts";
import { NodeAddresses } from "../platform/worker/floating/node-addresses.ts";
import { NodeProxy } from "../platform/worker/proxy/node-proxy.ts";
import { TaskNetworking } from "./executor/task-networking.ts";
import { Announcer } from "./paths/announcer.ts";
import { watchPaths } from "./paths/watch-paths.ts";
import type { WorkerDeps, WorkerOptions } from "./worker-options.ts";

/** Creates the parts of a worker that lead traffic to tasks. */
export function createNetworkParts(
  options: WorkerOptions,
  deps: WorkerDeps,
  worker: { readonly hasSession: boolean; describeAgain(): void },
) {
  const { clock, random } = deps;
  const networking = new TaskNetworking({
    nodeId: options.nodeId,
    overlay: deps.overlay,
    taskLinks: deps.taskLinks,
    dns: deps.dns,
    clock,
  });
  const proxy = new NodeProxy({
    nodeId: options.nodeId,
    ...deps.proxyHost,
    stateDir: options.stateDir,
    networkPath: (networkId) => deps.overlay.networkPath(networkId),
    onStatus: () => worker.describeAgain(),
    clock,
    random,
    log: deps.log.child({ module: "proxy" }),
  });
  const paths = watchPaths({
    ...deps,
    nodeId: options.nodeId,
    networking,
    proxy,
    onReport: () => worker.describeAgain(),
  });
  const announcer = new Announcer({
    ...deps,
    nodeId: options.nodeId,
    assigned: () => paths.given,
    open(networkId) {
      const path = deps.overlay.networkPath(networkId);
      return path === undefined ? undefined : new AnnouncingLink(path);
    },
  });
  const floating = new NodeAddresses({
    ...deps,
    hostIp: deps.proxyHost.hostIp,
    hasSession: () => worker.hasSession,
    onReports: () => worker.describeAgain(),
  });
  return { networking, proxy, paths, announcer, floating };
}
