import { ClusterError, failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import { canonicalIp, isHostAddress, isLoopback } from "../../../../base/ip.ts";
import type { AddAddressRequest } from "../../../../gen/skep/AddAddressRequest.ts";
import type { FloatingAddress } from "../../../../gen/skep/FloatingAddress.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hookName } from "../../../exec/manager/hook.ts";
import { floatingAddressesOf, floatingReportOf, moveAddressTo } from "./choose-holder.ts";
import { describeAddressBlockers } from "./list-addresses.ts";

export const addressesMax = 16;
/** A provider may take a minute to move an address. */
const timeoutsMs = { default: 90_000, min: 1_000, max: 600_000 };

/** The canonical form of a floating address. Throws INVALID_ARGUMENT. */
export function parseAddress(text: string): string {
  const ip = canonicalIp(text);
  const isLinkLocal = ip?.startsWith("169.254.");
  if (ip && isHostAddress(ip) && !isLoopback(ip) && !isLinkLocal) return ip;
  throw invalidArgument(
    `${JSON.stringify(text.slice(0, 64))} cannot be a floating address: give one IP address that other machines can reach, without a prefix length, such as 192.0.2.100`,
  );
}

/**
 * Returns the address list with the requested address added. If it exists already, updates its hook. An address
 * restored from a backup is frozen until it is added again. Throws a ClusterError.
 */
export function withAddress(view: StoreView, request: AddAddressRequest): FloatingAddress[] {
  const ip = parseAddress(request.ip);
  const setting = hookSetting(view, request);
  const all = floatingAddressesOf(view);
  const existing = all.find((address) => address.ip === ip);
  if (existing?.isRestored) {
    const unfrozen = {
      ...moveAddressTo(existing, existing.nodeId),
      ...(setting.hook && setting),
      isRestored: false,
    };
    return all.map((address) => (address === existing ? unfrozen : address));
  }
  if (existing !== undefined) {
    if (existing.hook !== "" && setting.hook === "") {
      const text = `address ${ip} has the hook ${existing.hook}: give --hook, or remove the address first`;
      throw new ClusterError("ALREADY_EXISTS", text);
    }
    if (!setting.hook) return [...all];
    // Moving the address to its current node marks it as unsettled, which runs the new hook.
    const updated = { ...moveAddressTo(existing, existing.nodeId), ...setting };
    return all.map((address) => (address === existing ? updated : address));
  }
  if (all.length >= addressesMax) {
    const text = `a swarm has at most ${addressesMax} floating addresses: remove one first`;
    throw failedPrecondition(text);
  }
  const owner = [...view.all("node")].find((node) => owns(node, ip));
  if (owner !== undefined) throw refusal(ip, `node ${hostnameOf(owner)} has it; choose a free one`);
  return [
    ...all,
    {
      ip,
      ...setting,
      nodeId: "",
      formerNodeId: "",
      isSettled: false,
      hookError: "",
      isRestored: false,
    },
  ];
}

/**
 * Throws FAILED_PRECONDITION unless the nodes' probes show that a new address is unused and that some node can hold it.
 */
export function checkAddressProbes(ip: string, nodes: readonly Node[]): void {
  if (nodes.length === 0) throw refusal(ip, "no node has examined it in time; try again");
  for (const node of nodes) {
    const conflictingHost = floatingReportOf(node, ip)?.rival;
    if (!conflictingHost) continue;
    throw refusal(
      ip,
      `another machine has it (${conflictingHost}, as node ${hostnameOf(node)} sees); choose a free one, or give --hook for a provider's address`,
    );
  }
  // `obstacle` is the reason why a node cannot hold the address, or "".
  const canHold = (node: Node) => floatingReportOf(node, ip)?.obstacle === "";
  if (nodes.some(canHold)) return;
  throw refusal(
    ip,
    `no node can hold it (${describeAddressBlockers(nodes, ip)}); choose a free one in the hosts' subnet, or give --hook for a provider's address`,
  );
}

function hookSetting(view: StoreView, { hook, hookTimeoutMs }: AddAddressRequest) {
  if (hook === "" && hookTimeoutMs === 0) return { hook, hookTimeoutMs };
  const timeoutMs = hookTimeoutMs || timeoutsMs.default;
  if (hook === "" || timeoutMs < timeoutsMs.min || timeoutMs > timeoutsMs.max) {
    throw invalidArgument("--hook-timeout needs --hook, and must be from 1s to 10m");
  }
  return { hook: hookName(view, "--hook", hook), hookTimeoutMs: timeoutMs };
}

// Whether the IP is one of the node's own. An offline node answers no probes, so its last reported addresses count too.
function owns({ status, description }: Node, ip: string): boolean {
  if (ip === status?.addr || ip === description?.dataPathAddress) return true;
  if (status?.state === "READY_NODE") return false;
  const wasFloating = description?.floating?.reports.some((report) => report.ip === ip);
  return !wasFloating && (description?.addresses?.ips ?? []).includes(ip);
}

function refusal(ip: string, why: string): ClusterError {
  return failedPrecondition(`address ${ip}: ${why}`);
}
