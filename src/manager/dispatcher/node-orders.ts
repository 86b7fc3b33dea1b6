import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import { AdoptionOrders } from "../../platform/manager/data/adoption/check-adoption.ts";
import { DiskOrders, type DiskOrdersDeps } from "../../platform/manager/data/check-disks.ts";
import { HostOrders } from "../../platform/manager/health/forecast/check-hosts.ts";
import { RouteTopOrders } from "../../platform/manager/routes/route-top.ts";

/** The orders of `skep adopt`, `skep route top`, `skep swarm check`, `skep system df` and `skep system prune`. */
export class NodeOrders {
  readonly disks: DiskOrders;
  readonly hosts: HostOrders;
  readonly routeTops: RouteTopOrders;
  readonly adoptions: AdoptionOrders;

  constructor(deps: DiskOrdersDeps, wakeSession: (nodeId: string) => void) {
    this.disks = new DiskOrders(deps, wakeSession);
    this.hosts = new HostOrders(deps, wakeSession);
    this.routeTops = new RouteTopOrders(deps, wakeSession);
    this.adoptions = new AdoptionOrders(deps, wakeSession);
  }

  /** The part of the node's session message with its open orders. */
  ordersFor(nodeId: string): SessionMessageInput {
    return {
      ...this.disks.ordersFor(nodeId),
      ...this.hosts.ordersFor(nodeId),
      ...this.routeTops.ordersFor(nodeId),
      ...this.adoptions.ordersFor(nodeId),
    };
  }
}
