import type { AdoptionOrder } from "../../gen/skep/AdoptionOrder.ts";
import type { DiskOrder } from "../../gen/skep/DiskOrder.ts";
import type { HostOrder } from "../../gen/skep/HostOrder.ts";
import type { ProbeOrder } from "../../gen/skep/ProbeOrder.ts";
import type { RouteTopOrder } from "../../gen/skep/RouteTopOrder.ts";
import type { RouteTopReport } from "../../gen/skep/RouteTopReport.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { NodeAdoption } from "../../platform/worker/adoption/node-adoption.ts";
import type { WorkerDeps } from "../worker-options.ts";
import { OrderRunner } from "./order-runner.ts";
import { Prober } from "./prober.ts";

/** This node's part of `skep adopt`, `skep network check`, `skep route top`, `skep swarm check`, `skep system df` and `skep system prune`. */
export class NodeOrders {
  readonly #probes: OrderRunner<ProbeOrder>;
  readonly #disks: OrderRunner<DiskOrder>;
  readonly #hosts: OrderRunner<HostOrder>;
  readonly #adoptions: OrderRunner<AdoptionOrder>;
  readonly #routeTops: OrderRunner<RouteTopOrder>;

  constructor(
    deps: WorkerDeps,
    adoption: Pick<NodeAdoption, "carryOut">,
    topOf: (order: RouteTopOrder) => Promise<RouteTopReport>,
  ) {
    const carryOut = async (order: DiskOrder) => ({ report: await deps.carryOutDiskOrder(order) });
    this.#probes = new OrderRunner(new Prober(deps), deps);
    this.#disks = new OrderRunner({ method: "ReportDisk", announces: true, carryOut }, deps);
    const examine = async () => ({ findings: await deps.hostFindings() });
    this.#hosts = new OrderRunner(
      { method: "ReportHost", announces: true, carryOut: examine },
      deps,
    );
    const rank = async (order: RouteTopOrder) => ({ report: await topOf(order) });
    this.#routeTops = new OrderRunner({ method: "ReportRouteTop", carryOut: rank }, deps);
    const adopt = async (order: AdoptionOrder) => ({ report: await adoption.carryOut(order) });
    this.#adoptions = new OrderRunner(
      { method: "ReportAdoption", announces: true, carryOut: adopt },
      deps,
    );
  }

  connected(leaderAddress: string): void {
    this.#probes.connected(leaderAddress);
    this.#disks.connected(leaderAddress);
    this.#routeTops.connected(leaderAddress);
    this.#hosts.connected(leaderAddress);
    this.#adoptions.connected(leaderAddress);
  }

  follow({
    probeOrder,
    diskOrders,
    hostOrders,
    adoptionOrders,
    routeTopOrders,
  }: SessionMessage): void {
    this.#probes.follow(probeOrder ? [probeOrder] : []);
    this.#disks.follow(diskOrders);
    this.#routeTops.follow(routeTopOrders);
    this.#hosts.follow(hostOrders);
    this.#adoptions.follow(adoptionOrders);
  }
}
