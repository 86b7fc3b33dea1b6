import type { FloatingAddress } from "../../gen/skep/FloatingAddress.ts";
import type { FloatingOrder } from "../../gen/skep/FloatingOrder.ts";
import type { FloatingReport } from "../../gen/skep/FloatingReport.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { hasFeature } from "../../model/features/features.ts";
import { isProxyNode, proxySettingsOf } from "../../model/routes/proxy-nodes.ts";
import type { StoreView } from "../../store/store-view.ts";

/** What the leader knows of a node beyond the store. A daemon that restarts is "disconnected": its host still answers. */
export type Contact = "connected" | "disconnected" | "silent";

/** Each drawback weighs more than all smaller ones together. */
const drawbacks = { drained: 1, oneSitePort: 2, noProxy: 4, shuttingDown: 8 };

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
      holder && canStay(address, holder, contactOf(holder.id))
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

function canStay({ ip, isSettled }: FloatingAddress, node: Node, contact: Contact): boolean {
  const report = reportOf(node, ip);
  if (contact === "silent" || node.status?.state === "DOWN" || report?.obstacle) return false;
  if (!hasFeature(node.description, "floating-addresses")) return false;
  return contact === "connected" || isSettled || report?.isHeld === true;
}

function drawbacksIn(view: StoreView): (node: Node, isHolder?: boolean) => number {
  const settings = proxySettingsOf(view.cluster()?.spec);
  const hasProxies = [...view.all("node")].some(
    ({ status, description }) => status?.state !== "DOWN" && description?.proxy,
  );
  const ofProxy = (node: Node, isHolder: boolean): number => {
    const { ports = [], problems = [] } = node.description?.proxy ?? {};
    if (!isProxyNode(node, settings)) return drawbacks.noProxy;
    // A daemon that has just started does not know yet that its proxy runs.
    if (!hasProxies || (isHolder && ports.length + problems.length === 0)) return 0;
    return [drawbacks.noProxy, drawbacks.oneSitePort][ports.length] ?? 0;
  };
  return (node, isHolder = false) =>
    ofProxy(node, isHolder) +
    (node.spec?.availability === "DRAIN" ? drawbacks.drained : 0) +
    (node.description?.shuttingDown ? drawbacks.shuttingDown : 0);
}
