import type { HostUsage } from "../../../../gen/skep/HostUsage.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import type { VolumeMetrics } from "../../../../gen/skep/VolumeMetrics.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { diskShareOf } from "../../../../model/usage.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { Reading, Subject } from "./reading.ts";
import type { TallyVisitor, Totals } from "./tally.ts";

type Values = { readonly [M in keyof Reading["values"]]?: number | undefined };

/** Collects the readings of one pass over the cluster. */
export class ReadingRound implements TallyVisitor {
  readonly readings: Reading[] = [];
  readonly #newKills: ReadonlyMap<string, number>;
  readonly #nodeIdsByService = new Map<string, Set<string>>();
  readonly #routes = new Map<string, { readonly index: number; readonly requests: number }>();
  readonly #hostnames = new Map<string, string>();

  /** `newKills` has the OOM kills since the previous round, keyed by both service id and node id. */
  constructor(newKills: ReadonlyMap<string, number>) {
    this.#newKills = newKills;
  }

  task({ serviceId, nodeId }: Task): void {
    this.#nodeIdsByService.set(
      serviceId,
      (this.#nodeIdsByService.get(serviceId) ?? new Set()).add(nodeId),
    );
  }

  node(node: Node, totals: Totals): void {
    const name = hostnameOf(node);
    this.#hostnames.set(node.id, name);
    // Record nothing for a node that is not reporting, so that it shows as a gap.
    if (!totals.host && totals.measuredTasks === 0 && !this.#newKills.has(node.id)) return;
    this.#add(
      { kind: "node", name, stack: "", services: [], nodes: [] },
      { ...this.#sums(node.id, totals), ...(totals.host && hostValues(totals.host)) },
    );
  }

  service({ id, spec }: Service, totals: Totals): void {
    const name = spec?.annotations?.name ?? id;
    const nodes = [...(this.#nodeIdsByService.get(id) ?? [])].map(
      (nodeId) => this.#hostnames.get(nodeId) ?? nodeId,
    );
    this.#add(
      { kind: "service", name, stack: stackOfSpec(spec), services: [], nodes },
      {
        ...this.#sums(id, totals),
        nearestLimit: totals.nearestLimit?.share,
        throttled: totals.throttled,
        ...(totals.traffic && trafficValues(totals.traffic)),
      },
    );
  }

  /** If two services declare the same route, the reading comes from the one that receives the requests. */
  routes({ id, spec }: Service, routes: ReadonlyMap<string, Traffic>): void {
    const [stack, services] = [stackOfSpec(spec), [spec?.annotations?.name ?? id]];
    for (const [name, traffic] of routes) {
      const earlier = this.#routes.get(name);
      if (earlier && traffic.requestsPerSecond <= earlier.requests) continue;
      // Overwrite the other service's reading of this route, or else append a new one.
      const index = earlier?.index ?? this.readings.length;
      this.#routes.set(name, { index, requests: traffic.requestsPerSecond });
      this.#add({ kind: "route", name, stack, services, nodes: [] }, trafficValues(traffic), index);
    }
  }

  /** Volumes of one name on several nodes are one subject, with the sum of their sizes. */
  volumes(rows: readonly VolumeMetrics[]): void {
    for (const [name, all] of Map.groupBy(rows, (row) => row.name)) {
      const stack = all.find((metrics) => metrics.stack)?.stack ?? "";
      const services = [...new Set(all.flatMap((metrics) => metrics.services))];
      this.#add(
        { kind: "volume", name, stack, services, nodes: all.map((metrics) => metrics.hostname) },
        { size: all.reduce((sum, { bytes }) => sum + bytes, 0) },
      );
    }
  }

  #sums(id: string, { usage, runningTasks, measuredTasks, restarts }: Totals): Values {
    return {
      cpu: usage?.cpus,
      memory: usage?.memoryBytes,
      received: usage?.receivedBytesPerSecond,
      sent: usage?.sentBytesPerSecond,
      connections: usage?.connectionsPerSecond,
      tasks: runningTasks,
      unmeasured: runningTasks - measuredTasks,
      restarts,
      memoryKills: this.#newKills.get(id) ?? 0,
    };
  }

  #add(subject: Subject, values: Values, index = this.readings.length): void {
    const known = Object.entries(values).filter(([, value]) => Number.isFinite(value));
    this.readings[index] = { subject, values: Object.fromEntries(known) };
  }
}

function trafficValues(traffic: Traffic): Values {
  return {
    requests: traffic.requestsPerSecond,
    errors: traffic.errorsPerSecond,
    latency: traffic.latencyMs,
    p50: traffic.percentiles?.p50Ms,
    p95: traffic.percentiles?.p95Ms,
    p99: traffic.percentiles?.p99Ms,
  };
}

function hostValues(host: HostUsage): Values {
  return {
    hostCpu: host.cpu,
    steal: host.steal,
    load: host.load,
    hostMemory: host.memoryBytes / host.memoryTotalBytes,
    disk: diskShareOf(host.diskUsedBytes, host.diskFreeBytes),
    diskFree: host.diskFreeBytes,
    cpuPressure: host.cpuPressure,
    memoryPressure: host.memoryPressure,
    ioPressure: host.ioPressure,
  };
}
