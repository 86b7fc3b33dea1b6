import { familyOf } from "../../../base/cidr.ts";
import type { FloatingAddress } from "../../../gen/skep/FloatingAddress.ts";
import type { FloatingOrder } from "../../../gen/skep/FloatingOrder.ts";
import type { FloatingReport } from "../../../gen/skep/FloatingReport.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import { hasIngressPorts } from "../../../manager/allocator/allocate-service.ts";
import type { Contact } from "../../../manager/dispatcher/hosts/missing-hosts.ts";
import { hasFeature } from "../../../model/features/features.ts";
import { judgeDataPaths } from "../../../model/networks/path-verdicts.ts";
import { isProxyNode, proxySettingsOf } from "../../../model/routes/proxy-nodes.ts";
import type { StoreView } from "../../../store/store-view.ts";

/** Each drawback weighs more than all smaller ones together. */
const drawbacks = { drained: 1, oneSitePort: 2, cutOff: 4, noProxy: 8, shuttingDown: 16 };

export function addressesOf(view: Pick<StoreView, "cluster">): readonly FloatingAddress[] {
  return view.cluster()?.floating?.addresses ?? [];
}

export function reportOf(node: Node | undefined, ip: string): FloatingReport | undefined {
  return node?.description?.floating?.reports.find((report) => report.ip === ip);
}

/** The nodes that could take the address now. */
export function candidatesFor(view: StoreView, ip: string): Node[] {
  return [...view.all("node")].filter(
    (node) => node.status?.state === "READY_NODE" && reportOf(node, ip)?.obstacle === "",
  );
}

/** Pure: the addresses as they shall be. A move breaks connections, so one moves only to a node that is better. */
export function planAddresses(
  view: StoreView,
  contactOf: (nodeId: string) => Contact,
): FloatingAddress[] {
  const planned = [...addressesOf(view)];
  const drawbackOf = drawbacksIn(view);
  const loadOf = ({ id }: Node) => planned.filter(({ nodeId }) => nodeId === id).length;
  const problemsOf = ({ description }: Node) => description?.proxy?.problems.length ?? 0;
  for (const [index, address] of planned.entries()) {
    if (address.isRestored) continue;
    const holder = view.get("node", address.nodeId);
    const present =
      holder && canStay(view, address, holder, contactOf(holder.id))
        ? drawbackOf(holder, true)
        : Number.POSITIVE_INFINITY;
    const [better] = candidatesFor(view, address.ip)
      .filter((node) => contactOf(node.id) === "connected" && drawbackOf(node) < present)
      .sort(
        (a, b) =>
          drawbackOf(a) - drawbackOf(b) ||
          problemsOf(a) - problemsOf(b) ||
          loadOf(a) - loadOf(b) ||
          (a.id < b.id ? -1 : 1),
      );
    if (better !== undefined) planned[index] = movedTo(address, better.id);
    else if (address.hook === "" && reportOf(holder, address.ip)?.isHeld)
      planned[index] = settled(address);
  }
  return planned;
}

export function settled(address: FloatingAddress): FloatingAddress {
  return { ...address, isSettled: true, formerNodeId: "", hookError: "" };
}

/** Pure: what a node is told about the address. */
export function orderFor(
  { ip, hook, nodeId, formerNodeId }: FloatingAddress,
  id: string,
): FloatingOrder {
  const ofOthers = id === formerNodeId ? "FLOATING_LEAVING" : "FLOATING_STANDBY";
  return {
    ip,
    hasHook: hook !== "",
    role: id === nodeId ? "FLOATING_HOLDER" : ofOthers,
    checkId: "",
  };
}

export function movedTo(address: FloatingAddress, nodeId: string): FloatingAddress {
  const formerNodeId = address.isSettled ? address.nodeId : address.formerNodeId;
  return { ...address, nodeId, formerNodeId, isSettled: false, hookError: "" };
}

function canStay(
  view: StoreView,
  { ip, isSettled }: FloatingAddress,
  node: Node,
  contact: Contact,
): boolean {
  const report = reportOf(node, ip);
  if (contact === "silent" || report?.obstacle) return false;
  if (node.status?.state === "DOWN") {
    if (!node.status.hostAnswers || contact === "outdated") return false;
    // It is the daemon that relays IPv6 to published ports.
    if (familyOf(ip) === 6 && [...view.all("service")].some(hasIngressPorts)) return false;
  }
  if (!hasFeature(node.description, "floating-addresses")) return false;
  return contact === "connected" || isSettled || report?.isHeld === true;
}

function drawbacksIn(view: StoreView): (node: Node, isHolder?: boolean) => number {
  const settings = proxySettingsOf(view.cluster()?.spec);
  const hasProxies = [...view.all("node")].some(
    ({ status, description }) => status?.state !== "DOWN" && description?.proxy,
  );
  // No timer plans again, so the paths of a node that has just returned count at once.
  const pairs = judgeDataPaths(view.all("node"), Number.POSITIVE_INFINITY);
  const cutOff = new Set(pairs.map(({ culprit }) => culprit?.id));
  const ofProxy = (node: Node, isHolder: boolean): number => {
    const { ports = [], problems = [] } = node.description?.proxy ?? {};
    if (!isProxyNode(node, settings)) return drawbacks.noProxy;
    // A daemon that has just started does not know yet that its proxy runs.
    if (!hasProxies || (isHolder && ports.length + problems.length === 0)) return 0;
    return [drawbacks.noProxy, drawbacks.oneSitePort][ports.length] ?? 0;
  };
  return (node, isHolder = false) =>
    ofProxy(node, isHolder) +
    (cutOff.has(node.id) ? drawbacks.cutOff : 0) +
    (node.spec?.availability === "DRAIN" ? drawbacks.drained : 0) +
    (node.description?.shuttingDown ? drawbacks.shuttingDown : 0);
}
