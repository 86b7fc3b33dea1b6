import type { ConsoleDaemonJson, ConsoleProblemJson } from "../../api/wire/console.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { InfoJson } from "../../api/wire/system.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { errorResponseOf } from "./route.ts";

/** The result of the last poll. If `problem` is set, the objects are from the last successful poll. */
export interface ClusterSnapshot {
  readonly daemon?: ConsoleDaemonJson;
  readonly problem?: ConsoleProblemJson;
  /** Whether the poll failed with 403 Forbidden. */
  readonly denied?: boolean;
  readonly nodes: readonly NodeJson[];
  readonly services: readonly ServiceJson[];
  readonly tasks: readonly TaskJson[];
}

export const emptyClusterSnapshot: ClusterSnapshot = { nodes: [], services: [], tasks: [] };

const deadlineMs = 30_000;

/** Reads nodes, services and tasks. Never rejects. Aborting `cancel` ends the requests. */
export async function readCluster(
  client: ApiClient,
  before: ClusterSnapshot,
  cancel: AbortController,
): Promise<ClusterSnapshot> {
  const { signal } = cancel;
  const timer = setTimeout(() => cancel.abort(), deadlineMs);
  try {
    let { daemon } = before;
    // Fetch the daemon's info only on the first poll, after a failover, and after a failed poll.
    if (daemon?.host !== client.host || before.problem !== undefined) {
      const info = await client.system.info({ signal });
      const problem = swarmProblem(info);
      if (problem !== undefined) return { ...before, problem };
      daemon = { host: client.host, name: info.Name, nodeId: info.Swarm.NodeID };
    }
    // Sequential requests share one connection, which is cheaper if the daemon does not support multiplexing.
    const nodes = await client.nodes.list({ signal });
    const services = await client.services.list({ status: true, signal });
    return { daemon, nodes, services, tasks: await client.tasks.list({ signal }) };
  } catch (error) {
    if (signal.aborted) return { ...before, problem: daemonTimeoutProblem(client.host) };
    const title =
      error instanceof ApiError ? "The cluster cannot be read" : "The daemon cannot be reached";
    const { status, message: detail } = errorResponseOf(error);
    return { ...before, problem: { title, detail }, denied: status === 403 };
  } finally {
    clearTimeout(timer);
  }
}

export function daemonTimeoutProblem(host: string): ConsoleProblemJson {
  return {
    title: "The daemon does not answer",
    detail: `The daemon at ${host} may be overloaded or cut off, or the swarm may have no leader.`,
  };
}

/** Why this daemon cannot show a cluster, if it cannot. */
function swarmProblem({ Name, Swarm }: InfoJson): ConsoleProblemJson | undefined {
  // The error of a node that is refused or waits for a person, such as a clone, says what to do.
  if (Swarm.Error && !Swarm.ControlAvailable && Swarm.LocalNodeState !== "locked") {
    return { title: `${Name} takes no part in its swarm`, detail: Swarm.Error };
  }
  if (Swarm.LocalNodeState === "inactive") {
    const detail = 'Run "skep swarm init" to create one, or "skep swarm join" to join one.';
    return { title: `${Name} is not in a swarm`, detail };
  }
  if (Swarm.LocalNodeState === "locked") {
    return { title: `${Name} is locked`, detail: 'Run "skep swarm unlock" to unlock it.' };
  }
  const isWorker = Swarm.LocalNodeState === "active" && !Swarm.ControlAvailable;
  if (!isWorker) return undefined;
  const other = Swarm.RemoteManagers?.find(({ NodeID }) => NodeID !== Swarm.NodeID);
  const manager = other?.Addr.replace(/:\d+$/, "") ?? "MANAGER";
  return {
    title: `${Name} is a worker`,
    detail: `Only managers know the cluster. Connect to one, as in "skep -H ssh://${manager} dashboard".`,
  };
}
