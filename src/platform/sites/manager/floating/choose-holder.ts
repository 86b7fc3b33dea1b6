import { familyOf } from "../../../../base/cidr.ts";
import type { FloatingAddress } from "../../../../gen/skep/FloatingAddress.ts";
import type { FloatingOrder } from "../../../../gen/skep/FloatingOrder.ts";
import type { FloatingReport } from "../../../../gen/skep/FloatingReport.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import { hasIngressPorts } from "../../../../manager/allocator/allocate-service.ts";
import type { NodeContact } from "../../../../manager/dispatcher/hosts/missing-hosts.ts";
import { evaluateDataPaths } from "../../../../model/networks/path-verdicts.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** Penalties for ranking the nodes that could hold a floating address. Each outweighs all smaller ones combined. */
const penalties = { drained: 1, oneSitePort: 2, cutOff: 4, noProxy: 8, shuttingDown: 16 };

export function floatingAddressesOf(view: Pick<StoreView, "cluster">): readonly FloatingAddress[] {
  return view.cluster()?.floating?.addresses ?? [];
}

export function floatingReportOf(node: Node | undefined, ip: string): FloatingReport | undefined {
  return node?.description?.floating?.reports.find((report) => report.ip === ip);
}

/** The nodes that are ready and report no blocker (`obstacle`) to holding the address. */
export function candidatesFor(view: StoreView, ip: string): Node[] {
  return [...view.all("node")].filter(
    (node) => node.status?.state === "READY_NODE" && floatingReportOf(node, ip)?.obstacle === "",
  );
}

/** Assigns each address to a node. Moving breaks connections, so an address only moves to a strictly better node. */
export function planAddresses(
  view: StoreView,
  contactOf: (nodeId: string) => NodeContact,
): FloatingAddress[] {
  const planned = [...floatingAddressesOf(view)];
  const penaltyOf = penaltyScorer(view);
  const loadOf = ({ id }: Node) => planned.filter(({ nodeId }) => nodeId === id).length;
  const problemsOf = ({ description }: Node) => description?.proxy?.problems.length ?? 0;
  for (const [index, address] of planned.entries()) {
    // An address restored from a backup is frozen, because the original swarm may still use it.
    if (address.isRestored) continue;
    const holder = view.get("node", address.nodeId);
    const holderPenalty =
      holder && canStay(view, address, holder, contactOf(holder.id))
        ? penaltyOf(holder, true)
        : Number.POSITIVE_INFINITY;
    const [better] = candidatesFor(view, address.ip)
      .filter((node) => contactOf(node.id) === "connected" && penaltyOf(node) < holderPenalty)
      .sort(
        (a, b) =>
          penaltyOf(a) - penaltyOf(b) ||
          problemsOf(a) - problemsOf(b) ||
          loadOf(a) - loadOf(b) ||
          (a.id < b.id ? -1 : 1),
      );
    if (better !== undefined) planned[index] = moveAddressTo(address, better.id);
    else if (address.hook === "" && floatingReportOf(holder, address.ip)?.isHeld)
      planned[index] = markAddressSettled(address);
  }
  return planned;
}

/** Marks the address's move as complete. */
export function markAddressSettled(address: FloatingAddress): FloatingAddress {
  return { ...address, isSettled: true, formerNodeId: "", hookError: "" };
}

/** The command that gives node `id` its role for the address. */
export function floatingCommandFor(
  { ip, hook, nodeId, formerNodeId }: FloatingAddress,
  id: string,
): FloatingOrder {
  const nonHolderRole = id === formerNodeId ? "FLOATING_LEAVING" : "FLOATING_STANDBY";
  return {
    ip,
    hasHook: hook !== "",
    role: id === nodeId ? "FLOATING_HOLDER" : nonHolderRole,
    checkId: "",
  };
}

export function moveAddressTo(address: FloatingAddress, nodeId: string): FloatingAddress {
  // If the last move never completed, the previous holder stays the same.
  const formerNodeId = address.isSettled ? address.nodeId : address.formerNodeId;
  return { ...address, nodeId, formerNodeId, isSettled: false, hookError: "" };
}

/**
 * Whether the current holder may keep the address. A "silent" host responds to no other node. An "outdated" one is
 * disconnected and has missed the removal of a backend.
 */
function canStay(
  view: StoreView,
  { ip, isSettled }: FloatingAddress,
  node: Node,
  contact: NodeContact,
): boolean {
  const report = floatingReportOf(node, ip);
  if (contact === "silent" || report?.obstacle) return false;
  if (node.status?.state === "DOWN") {
    if (!node.status.hostAnswers || contact === "outdated") return false;
    // The host is up but its daemon is down, and IPv6 traffic to published ports needs the daemon's relay.
    if (familyOf(ip) === 6 && [...view.all("service")].some(hasIngressPorts)) return false;
  }
  if (node.description === null) return false;
  // A disconnected node only keeps an address that it is known to have taken.
  return contact === "connected" || isSettled || report?.isHeld === true;
}

function penaltyScorer(view: StoreView): (node: Node, isHolder?: boolean) => number {
  const settings = proxySettingsOf(view.cluster()?.spec);
  const hasProxies = [...view.all("node")].some(
    ({ status, description }) => status?.state !== "DOWN" && description?.proxy,
  );
  // Skip the grace period for the data paths of a node that has just returned, since no timer would replan after it.
  const pairs = evaluateDataPaths(view.all("node"), Number.POSITIVE_INFINITY);
  const cutOff = new Set(pairs.map(({ culprit }) => culprit?.id)); // The nodes to blame for broken overlay paths.
  const proxyPenalty = (node: Node, isHolder: boolean): number => {
    const { ports = [], problems = [] } = node.description?.proxy ?? {};
    if (!isProxyNode(node, settings)) return penalties.noProxy;
    if (!hasProxies) return 0;
    // A daemon that has just started does not know yet that its proxy runs.
    const hasEmptyReport = ports.length === 0 && problems.length === 0;
    if (isHolder && hasEmptyReport) return 0;
    // A working proxy listens on two ports, for HTTP and HTTPS.
    if (ports.length === 0) return penalties.noProxy;
    return ports.length === 1 ? penalties.oneSitePort : 0;
  };
  return (node, isHolder = false) =>
    proxyPenalty(node, isHolder) +
    (cutOff.has(node.id) ? penalties.cutOff : 0) +
    (node.spec?.availability === "DRAIN" ? penalties.drained : 0) +
    (node.description?.shuttingDown ? penalties.shuttingDown : 0);
}
