import { networkInterfaces } from "node:os";
import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError, failedPrecondition, invalidArgument } from "../../base/errors.ts";
import { formatHostPort, isLoopback, splitHostPort } from "../../base/ip.ts";
import { findClockRefusal } from "../../ca/node/clock-refusal.ts";
import { defaultSwarmPort, workerImagePort } from "../../model/defaults.ts";
import type { ReconnectOptions, ReconnectResult } from "../../rest/backend/swarm-reconnect.ts";
import type { Contact } from "../../rpc/discovery/announcement.ts";
import { nodePorts } from "../../rpc/discovery/discovery-loop.ts";
import { originsOf, type StoredAddresses } from "../config/address-origins.ts";
import { chooseAddresses, type Interfaces, isWildcard } from "../config/addresses.ts";
import { forcedAddresses } from "./force-new-cluster.ts";
import { lockedError } from "./membership-errors.ts";
import type { NodeRunner } from "./node-runner.ts";

/** The time for an election and a new session, including the leader's check for a clone. */
const sessionWaitMs = 15_000;
const pollMs = 100;

/**
 * Gives a node a new advertised address, or the addresses of other nodes, and waits a while for its session. Throws
 * UNAVAILABLE if no node of the swarm answers at any of the addresses.
 */
export async function reconnect(
  node: NodeRunner,
  { remoteAddresses, advertiseAddress, dataPathAddress }: ReconnectOptions,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<ReconnectResult> {
  if (node.isLocked) throw lockedError();
  if (node.refusal !== "") throw failedPrecondition(node.refusal);
  const ports = nodePorts(node.peers());
  const targets = new Map(remoteAddresses.map((text) => [text, withPorts(text, ports)]));
  const requested = { advertiseAddress, dataPathAddress };
  const moved =
    advertiseAddress || dataPathAddress
      ? movedAddresses(node.state, requested, networkInterfaces())
      : undefined;
  const contacts = await node.contact([...targets.values()].flat());
  const silent = [...targets].flatMap(([text, addresses]) =>
    contacts.some(({ address }) => addresses.includes(address)) ? [] : text,
  );
  if (targets.size > 0 && contacts.length === 0) {
    const own = { ...node.identity(), name: "this node" };
    const ask = (address: string) =>
      findClockRefusal(own, { name: `the node at ${address}`, address }, { clock, signal });
    const refusal = (await Promise.all([...targets.values()].flat().map(ask))).find(Boolean);
    if (refusal !== undefined) throw new ClusterError("UNAVAILABLE", refusal);
    const text = `no other node of this swarm answers at ${silent.join(", ")}: check the address, that skepd runs there and is unlocked, and that firewalls allow ${defaultSwarmPort}/tcp to a manager and ${workerImagePort}/tcp to a worker. If that node's certificate has expired, run this command there instead`;
    throw new ClusterError("UNAVAILABLE", text);
  }
  if (moved !== undefined) await node.moveTo(moved);
  const hasSession = () => node.worker()?.hasSession === true;
  const isDone = () => hasSession() && contacts.every((contact) => hasSameLeader(node, contact));
  const untilMs = clock.monotonic() + sessionWaitMs;
  while (!isDone() && clock.monotonic() < untilMs) await sleep(clock, pollMs, signal);
  return {
    contacts: contacts.map((contact) => ({
      ...contact,
      isConnected: hasSameLeader(node, contact),
    })),
    silent,
    isConnected: hasSession(),
  };
}

/** Whether a contact has this node's leader, as far as this node can tell. A worker knows only the managers. */
function hasSameLeader(node: NodeRunner, { nodeId, role }: Contact): boolean {
  const view = node.manager()?.store.view();
  if (view !== undefined) return view.get("node", nodeId)?.status?.state === "READY_NODE";
  return role === "worker" || node.peers().some((peer) => peer.nodeId === nodeId);
}

/** The node's addresses after a user has given new ones. Throws INVALID_ARGUMENT if it cannot use them. */
export function movedAddresses(
  state: StoredAddresses,
  given: Pick<ReconnectOptions, "advertiseAddress" | "dataPathAddress">,
  interfaces: Interfaces,
): StoredAddresses {
  const requested = forcedAddresses(state, { ...given, listenAddress: "" });
  const chosen = chooseAddresses(requested, interfaces);
  const listenIp = splitHostPort(state.listenAddress, 0).host;
  const isMoving = chosen.advertiseAddress !== state.advertiseAddress;
  if (isMoving && !isWildcard(listenIp) && state.origins?.advertise !== undefined) {
    throw invalidArgument(
      `this node listens only on ${listenIp}, so it cannot advertise another address: give the host that address again, or run "skep system doctor" for the alternative`,
    );
  }
  const ips = [splitHostPort(chosen.advertiseAddress, 0).host, chosen.dataPathAddress];
  const loopback = ips.find(isLoopback);
  if (loopback !== undefined)
    throw invalidArgument(`other nodes cannot reach ${loopback}: give an address of a network`);
  const origins = originsOf(requested, chosen, interfaces);
  // An address that was not given keeps following its interface.
  const keepsDataPath = given.dataPathAddress === "" && requested.dataPath !== "";
  return {
    ...chosen,
    origins: {
      advertise: given.advertiseAddress === "" ? state.origins?.advertise : origins.advertise,
      dataPath: keepsDataPath ? state.origins?.dataPath : origins.dataPath,
    },
  };
}

/** Without a port, a host may be a manager or a worker. Throws INVALID_ARGUMENT for a malformed address. */
function withPorts(text: string, defaultPorts: readonly number[]): string[] {
  const { host, port } = splitHostPort(text, 0);
  const ports = port === 0 ? defaultPorts : [port];
  return ports.map((each) => formatHostPort(host, each));
}
