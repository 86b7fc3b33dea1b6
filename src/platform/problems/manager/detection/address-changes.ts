import { splitHostPort } from "../../../../base/ip.ts";
import type { Peer } from "../../../../gen/skep/Peer.ts";
import { defaultSwarmPort } from "../../../../model/defaults.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** What a manager knows about its own addresses, without a leader. */
export interface OwnAddresses extends Peer {
  /** Those of the node's IP addresses that its host no longer has. */
  readonly lost?: readonly string[] | undefined;
  /** Why this manager and another refuse each other, if a clock is the cause. */
  readonly clockRefusal?: string | undefined;
}

/** Advice for a manager without a leader whose address is lost, or is not the recorded one; otherwise undefined. */
export function ownAddressAdvice(
  view: StoreView,
  self: OwnAddresses | undefined,
): string | undefined {
  const node = self && view.get("node", self.nodeId);
  if (node && self.lost?.length)
    return `${hostnameOf(node)} no longer has the address ${self.lost[0]}: run "skep system doctor" there`;
  const recorded = node?.managerStatus?.addr ?? "";
  if (!self || !node || recorded === "" || recorded === self.address) return undefined;
  const [from, to] = [recorded, self.address].map(withoutDefaultPort);
  return `The address of ${hostnameOf(node)} has changed from ${from} to ${to}. If the others run, but have new addresses too, run "skep swarm reconnect ${to}" as root on each`;
}

/** Advice for a node that is down while all connected managers have new addresses; otherwise "". */
export function movedManagersAdvice(view: StoreView): string {
  const managers = [...view.all("node")].filter(
    ({ managerStatus, status }) => managerStatus !== null && status?.state !== "DOWN",
  );
  const [first] = managers;
  if (first === undefined || managers.some(({ description }) => !description?.movedFrom)) return "";
  const addresses = [first.description?.movedFrom ?? "", first.managerStatus?.addr ?? ""];
  if (addresses.includes("")) return "";
  const [from, to] = addresses.map(withoutDefaultPort);
  return `. The address of manager ${hostnameOf(first)} has changed from ${from} to ${to}. If the node runs, check it with "skep system doctor", and run "skep swarm reconnect ${to}" as root there`;
}

function withoutDefaultPort(address: string): string {
  const { host, port } = splitHostPort(address, defaultSwarmPort);
  return port === defaultSwarmPort ? host : address;
}
