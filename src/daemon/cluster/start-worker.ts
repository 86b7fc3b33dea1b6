import { hostname } from "node:os";
import { defined } from "../../base/defined.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { NodeWorker } from "../../platform/wiring/worker/node-platform.ts";
import type { RpcServer } from "../../rpc/server/rpc-server.ts";
import { describeNode } from "../../worker/node-description.ts";
import { volumeDriverNames } from "../../worker/volumes/plugins/plugin-files.ts";
import { Worker } from "../../worker/worker.ts";
import type { WorkerDeps } from "../../worker/worker-options.ts";
import type { CurrentIdentity } from "../keys/current-identity.ts";
import { loadBootId } from "./boot-id.ts";
import type { MemberRecord } from "./member-record.ts";
import { nodeOffers } from "./node-offers.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";

/** What a worker needs of the node on which it runs. */
export interface WorkingNode
  extends Pick<
    WorkerDeps,
    "channels" | "managers" | "checkLeader" | "onSession" | "onAssignments" | "onRefused"
  > {
  readonly identity: CurrentIdentity;
  readonly record: MemberRecord;
  readonly serveDiscovery: (server: RpcServer) => void;
  readonly isShuttingDown: () => boolean;
  readonly isLocked: () => boolean;
}

/** Starts a node's worker on the parts of its host. */
export async function startWorker(node: WorkingNode, deps: NodeRunnerDeps): Promise<NodeWorker> {
  const { host, events, workerPlatform } = deps;
  const bootId = await loadBootId(deps.config.execRoot, deps.random);
  return await Worker.start(
    {
      ...node,
      ...host,
      nodeId: node.record.state.nodeId,
      stateDir: deps.stateDir.worker,
      describe: () => ({
        ...describeThisNode(node, deps),
        ...defined({ bootId, movedFrom: node.record.state.movedFrom }),
      }),
      swarmAttachments: host.localNetworks.swarm,
      taskLinks: host.localNetworks.taskLinks,
      onContainer: (action, id, attributes) => events.emit("container", action, id, attributes),
      clock: deps.clock,
      random: deps.random,
      log: deps.log,
    },
    workerPlatform &&
      ((core) =>
        workerPlatform({
          ...core,
          identity: node.identity,
          addresses: node.record,
          alsoServe: node.serveDiscovery,
          isLocked: node.isLocked,
        })),
  );
}

function describeThisNode(
  node: WorkingNode,
  { config, host, users }: NodeRunnerDeps,
): NodeDescription {
  const login = users.report;
  return {
    ...describeNode({
      hostname: hostname(),
      labels: config.labels,
      wireguardPort: config.wireguardPort,
      dataPathAddress: node.record.state.dataPathAddress,
      isShuttingDown: node.isShuttingDown(),
      lackingControllers: host.runtime.host.lackingControllers,
      shortages: host.pressure.shortages,
      reserved: config.systemReserved,
      genericResources: config.genericResources,
      volumeDrivers: volumeDriverNames(config.execRoot),
      trust: node.identity.trust(),
    }),
    ...(login && { login }),
    offers: nodeOffers(config, host.runtime),
    ...(config.tls && { apiCertificate: config.tls.certificateInfo }),
  };
}
