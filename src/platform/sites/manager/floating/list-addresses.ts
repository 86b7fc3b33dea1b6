import type { FloatingAddress } from "../../../../gen/skep/FloatingAddress.ts";
import type { ListedAddress } from "../../../../gen/skep/ListedAddress.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { missingHookText } from "../../../exec/manager/hook.ts";
import { candidatesFor, floatingAddressesOf, floatingReportOf } from "./choose-holder.ts";

/** The maximum number of distinct reasons in a message. */
const reasonsMax = 3;

/** Lists the floating addresses for display. */
export function listAddresses(view: StoreView): ListedAddress[] {
  const settings = proxySettingsOf(view.cluster()?.spec);
  return floatingAddressesOf(view).map((address) => {
    const holder = view.get("node", address.nodeId);
    const standbys = candidatesFor(view, address.ip)
      .filter((node) => node.id !== address.nodeId && isProxyNode(node, settings))
      .map(hostnameOf)
      .sort((a, b) => a.localeCompare(b));
    const hostname = holder ? hostnameOf(holder) : "";
    return {
      address,
      hostname,
      standbys,
      problem: problemText(view, address) || missingHookText(view, address.hook),
    };
  });
}

/** Explains why these nodes cannot hold the address, naming one example node per reason. */
export function describeAddressBlockers(nodes: Iterable<Node>, ip: string): string {
  const reasons = new Map<string, string>();
  for (const node of nodes) {
    // `obstacle` is the reason why a node cannot hold the address, or "".
    const reason =
      node.status?.state === "DOWN" ? "it is down" : floatingReportOf(node, ip)?.obstacle;
    if (reason) reasons.set(reason, `${hostnameOf(node)}: ${reason}`);
  }
  return [...reasons.values()].slice(0, reasonsMax).join("; ") || "none has reported";
}

function problemText(
  view: StoreView,
  { ip, nodeId, hookError, isRestored }: FloatingAddress,
): string {
  if (isRestored) {
    return `it does not move, because the swarm of the backup may still use it: if that is gone, run "skep swarm address add ${ip}"`;
  }
  const holder = view.get("node", nodeId);
  const report = floatingReportOf(holder, ip);
  const isDead = holder?.status?.state === "DOWN" && !holder.status.hostAnswers;
  if (holder === undefined || isDead || report?.obstacle) {
    if (candidatesFor(view, ip).length > 0) return ""; // The address is about to move.
    return `no node can hold it (${describeAddressBlockers(view.all("node"), ip)})`;
  }
  const name = hostnameOf(holder);
  if (hookError !== "") return `it has not reached node ${name}, because ${hookError}`;
  if (report?.rival) {
    return `the machine ${report.rival} answers for it beside node ${name}: take it from that machine, or start skepd there`;
  }
  if (isProxyNode(holder, proxySettingsOf(view.cluster()?.spec))) return "";
  return `node ${name} holds it and serves no routes, because no node of --route-nodes can take it`;
}
