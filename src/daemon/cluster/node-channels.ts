import { formatHostPort } from "../../base/ip.ts";
import { workerImagePort } from "../../model/defaults.ts";
import { ChannelPool } from "../../rpc/channel-pool.ts";
import type { IdentitySource } from "../../rpc/credentials.ts";
import { Detours, type DetoursDeps } from "../../rpc/relay/detours.ts";
import { probePath } from "../../rpc/relay/tunnel.ts";
import type { Worker } from "../../worker/worker.ts";
import { localAddress } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";

interface Member {
  readonly state: MemberState;
  managers(): readonly string[];
  peers(): readonly { readonly nodeId: string }[];
  worker(): Pick<Worker, "assigned"> | undefined;
}

/**
 * Opens a node's connection pool. Until `stopping` aborts, an unreachable manager is reached through another node (a
 * detour).
 */
export function openNodeChannels(
  node: Member,
  identity: IdentitySource,
  stopping: AbortSignal,
  { clock, random, log }: Pick<DetoursDeps, "clock" | "random" | "log">,
): ChannelPool {
  const isOwn = (address: string): boolean => address === node.state.advertiseAddress;
  const detours = new Detours({
    managers: () => node.managers().filter((address) => !isOwn(address)),
    workers: () => otherWorkers(node),
    probe: (path, signal) => probePath(path, identity.current(), signal),
    clock,
    random,
    log: log.child({ module: "detours" }),
  });
  stopping.addEventListener("abort", () => detours.stop());
  // Behind NAT, this host may not reach itself at its advertised address.
  const route = (address: string): string =>
    isOwn(address) ? localAddress(node.state.listenAddress) : address;
  return new ChannelPool({ identity, log, clock, detours, route });
}

/**
 * The workers that the leader has named, and those that share a network with this node, in case the few named ones are
 * all cut off too. Both are known even after a restart without a leader.
 */
function otherWorkers(node: Member): string[] {
  const skipped = new Set([node.state, ...node.peers()].map(({ nodeId }) => nodeId));
  const hosts = new Set(node.state.relays);
  for (const { nodeId, dataPathAddress } of node.worker()?.assigned().endpoint.values() ?? []) {
    if (dataPathAddress !== "" && !skipped.has(nodeId)) hosts.add(dataPathAddress);
  }
  return [...hosts].map((host) => formatHostPort(host, workerImagePort));
}
