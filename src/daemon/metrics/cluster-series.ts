import { routeName } from "../../api/syntax/routes/route-text.ts";
import type { Clock } from "../../base/clock.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { desiredCount } from "../../manager/control/service-counts.ts";
import { logOwnerOf } from "../../model/log-selector.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { isRouted, routesOf } from "../../model/routes/service-routes.ts";
import { isJob } from "../../model/service-mode.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { ClusterMetrics } from "../../platform/monitoring/manager/metrics/cluster-metrics.ts";
import type { Totals } from "../../platform/monitoring/manager/metrics/tally.ts";
import { Slice } from "../../scheduler/slice.ts";
import type { Store } from "../../store/store.ts";
import { labelText, renderFamilies } from "./exposition.ts";
import {
  hostFamilies,
  type NodeRow,
  nodeFamilies,
  type RouteRow,
  routeFamilies,
  type ServiceRow,
  serviceFamilies,
  type TaskRow,
  type TrafficRow,
  taskFamilies,
  trafficFamilies,
  type VolumeRow,
  volumeFamilies,
} from "./families.ts";

/** Yield to the event loop after this much work. */
const sliceMs = 4;
const chunkLength = 32 * 1024;
const noFilter = { serviceId: "", nodeId: "" };

/**
 * Renders the leader's cluster metrics in Prometheus format, in chunks. Only objects that currently exist have series.
 */
export async function* clusterSeries(
  metrics: ClusterMetrics,
  store: Pick<Store, "view">,
  clock: Pick<Clock, "monotonic">,
): AsyncGenerator<string> {
  const rows = new Rows(metrics, store);
  await rows.collect();
  const timeSlice = new Slice(clock, sliceMs);
  let chunk = "";
  for (const text of rows.series()) {
    chunk += text;
    if (timeSlice.isTimeUp()) await timeSlice.pause();
    if (chunk.length < chunkLength) continue;
    yield chunk;
    chunk = "";
  }
  yield chunk;
}

class Rows {
  readonly #metrics: ClusterMetrics;
  readonly #store: Pick<Store, "view">;
  readonly #tasks: [Task, Totals][] = [];
  readonly #services: ServiceRow[] = [];
  /** Service traffic has no `stack` label, because adding one would change the identity of existing series. */
  readonly #serviceTraffic: TrafficRow[] = [];
  readonly #routes: RouteRow[] = [];
  readonly #nodes: NodeRow[] = [];

  constructor(metrics: ClusterMetrics, store: Pick<Store, "view">) {
    this.#metrics = metrics;
    this.#store = store;
  }

  async collect(): Promise<void> {
    await this.#metrics.visit(noFilter, {
      task: (task, totals) => this.#tasks.push([task, totals]),
      service: (service, totals) => this.#addService(service, totals),
      node: (node, totals) => {
        // Hostnames are not unique, so the ID is a label too.
        const labels = labelText({ node: hostnameOf(node), node_id: node.id });
        this.#nodes.push({ labels, node, totals, counts: this.#metrics.counters.of(node.id) });
      },
    });
  }

  /** Also yields "" during long preparations, so that the caller can yield to the event loop. */
  *series(): Generator<string> {
    yield* renderFamilies("skep_node", nodeFamilies, this.#nodes);
    yield* renderFamilies("skep_host", hostFamilies, this.#nodes);
    yield* renderFamilies("skep_service", serviceFamilies, this.#services);
    yield* renderFamilies("skep_service", trafficFamilies, this.#serviceTraffic);
    yield* renderFamilies("skep_route", routeFamilies, this.#routes);
    const volumes: VolumeRow[] = [];
    for (const { stack, name, hostname, nodeId, bytes } of this.#metrics.volumes(noFilter)) {
      volumes.push({
        labels: labelText({ stack, volume: name, node: hostname, node_id: nodeId }),
        bytes,
      });
      yield "";
    }
    yield* renderFamilies("skep_volume", volumeFamilies, volumes);
    const tasks: TaskRow[] = [];
    for (const [task, totals] of this.#tasks) {
      tasks.push(this.#taskRow(task, totals));
      yield "";
    }
    yield* renderFamilies("skep_task", taskFamilies, tasks);
  }

  #taskRow(task: Task, totals: Totals): TaskRow {
    const { counters, traffic } = this.#metrics;
    const view = this.#store.view();
    const { stack, serviceName: service, taskName } = logOwnerOf(task);
    const node = view.get("node", task.nodeId);
    const hasRoutes = isRouted(view.get("service", task.serviceId)?.spec ?? null);
    return {
      labels: labelText({ stack, service, task: taskName, node: node ? hostnameOf(node) : "" }),
      task,
      totals,
      counts: counters.of(task.id),
      traffic: hasRoutes ? traffic.totalsOf(task.id) : undefined,
    };
  }

  #addService(service: Service, totals: Totals): void {
    const { counters, traffic } = this.#metrics;
    const { id, spec } = service;
    const names = { stack: stackOfSpec(spec), service: spec?.annotations?.name ?? id };
    const desiredTasks = isJob(service)
      ? undefined
      : desiredCount(service, this.#store.view().tasksOfService(id));
    this.#services.push({
      labels: labelText(names),
      totals,
      counts: counters.of(id),
      desiredTasks,
    });
    if (!isRouted(spec)) return;
    this.#serviceTraffic.push({
      labels: labelText({ service: names.service }),
      traffic: traffic.totalsOf(id),
    });
    for (const route of new Set(routesOf(spec?.annotations?.labels).map(routeName)))
      this.#routes.push({
        labels: labelText({ ...names, route }),
        totals: traffic.routes.totalsOf(id, route),
      });
  }
}
