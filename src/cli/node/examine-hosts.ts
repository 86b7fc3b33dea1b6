import type { InfoJson } from "../../api/wire/system.ts";
import { parseSkepVersion } from "../../base/version-skew.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import type { Session } from "../session.ts";
import { forEachHost } from "./each-host.ts";
import { hostInfoScript, parseHostInfo, type RemoteHostInfo } from "./host-info.ts";
import type { RemoteHost } from "./remote-host.ts";

/** The observed state of a host, which is the input for planning. */
export interface ObservedHost {
  readonly name: string;
  /** The host part of its ssh:// address. */
  readonly sshHost: string;
  /** The IP address that ssh connected to. */
  readonly reachedIp: string;
  readonly info: RemoteHostInfo;
  /** Undefined unless a daemon answers. */
  readonly daemon: DaemonState | undefined;
}

export interface DaemonState {
  readonly version: string;
  readonly state: InfoJson["Swarm"]["LocalNodeState"];
  /** The node's swarm error, if any. */
  readonly error?: string;
  readonly nodeId: string;
  /** The address that its node advertises. */
  readonly nodeIp?: string;
  readonly isManager: boolean;
  /** Whether it is the only node of its swarm, and has no container. */
  readonly isEmptySwarm?: boolean;
}

export interface ExaminedHost extends ObservedHost {
  readonly remote: RemoteHost;
}

const requestTimeoutMs = 90_000;

/** Logs in to all hosts and inspects them, read-only. Throws one error with the problems of all hosts. */
export async function examineHosts(
  session: Session,
  hosts: readonly RemoteHost[],
): Promise<ExaminedHost[]> {
  const mayAsk = process.stdin.isTTY === true;
  // On a terminal, log in sequentially, because ssh and sudo may prompt.
  await forEachHost(session, hosts, (host) => host.logIn(mayAsk), mayAsk ? 1 : undefined);
  const examined: ExaminedHost[] = [];
  await forEachHost(session, hosts, async (remote) => {
    const { name, reachedIp, address, client } = remote;
    const info = parseHostInfo(await remote.run(hostInfoScript), session.now());
    const daemon = info.hasSkep ? await readDaemon(client).catch(() => undefined) : undefined;
    examined[hosts.indexOf(remote)] = {
      remote,
      name,
      sshHost: address.host,
      reachedIp,
      info,
      daemon,
    };
  });
  return examined;
}

/** Throws if the daemon does not answer, or is Docker's. */
export async function readDaemon(client: ApiClient): Promise<DaemonState> {
  const { ServerVersion, Swarm, Containers } = await callWithTimeout(client.system.info);
  const version = parseSkepVersion(ServerVersion);
  if (version === undefined) throw new Error(`the daemon at ${client.host} is not Skep's`);
  const { LocalNodeState: state, NodeID: nodeId, ControlAvailable: isManager } = Swarm;
  return {
    version,
    state,
    nodeId,
    ...(Swarm.Error && { error: Swarm.Error }),
    nodeIp: Swarm.NodeAddr,
    isManager,
    isEmptySwarm: Swarm.Nodes === 1 && Containers === 0,
  };
}

export function callWithTimeout<T>(
  call: (options: { signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  return call({ signal: AbortSignal.timeout(requestTimeoutMs) });
}
