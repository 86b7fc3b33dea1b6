import { emptyAssignmentSet } from "../../../worker/agent/assignment-set.ts";
import type { Edge, WorkerCore, WorkerPart } from "../../../worker/worker-platform.ts";
import { NodeAddresses } from "./floating/node-addresses.ts";
import { NodeProxy } from "./proxy/node-proxy.ts";
import type { ProxyHost } from "./proxy/proxy-deps.ts";

/** The entry point for external clients on a node: its proxy and its floating IP addresses. */
export interface NodeEdge extends Edge {
  readonly proxy: NodeProxy;
  readonly floating: NodeAddresses;
  readonly part: WorkerPart;
}

export function openEdge(core: WorkerCore, host: ProxyHost): NodeEdge {
  const proxy = new NodeProxy({
    ...core,
    ...host,
    networkPath: (networkId) => core.overlay.networkPath(networkId),
    onStatus: core.refreshDescription,
    log: core.log.child({ module: "proxy" }),
  });
  const floating = new NodeAddresses({
    ...core,
    hostIp: host.hostIp,
    onReports: core.refreshDescription,
  });
  return {
    proxy,
    floating,
    part: {
      async start() {
        await proxy.readVersion();
        floating.start();
      },
      describe: () => ({ ...proxy.describe(), ...floating.describe() }),
      message: (message) => floating.follow(message.floating?.orders ?? []),
      // A node that the managers refuse releases its floating addresses.
      refused: () => floating.follow([]),
    },
    follow: (...args) => proxy.follow(...args),
    followStored: (set) => proxy.followStored(set),
    stopServing() {
      floating.follow([]);
      // A proxy left over from a previous daemon run ignores assignment sets that are not marked complete.
      return proxy.follow({ ...emptyAssignmentSet, isComplete: true }, Promise.resolve());
    },
    handOver: () => floating.handOver(),
    shutDown: () => proxy.remove(),
    stop: async () => void (await Promise.all([floating.stop(), proxy.stop()])),
    leave: async () => void (await Promise.all([floating.remove(), proxy.remove()])),
  };
}
