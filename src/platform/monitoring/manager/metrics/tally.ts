import type { HostUsage } from "../../../../gen/skep/HostUsage.ts";
import type { KillCount } from "../../../../gen/skep/KillCount.ts";
import type { MetricsRow } from "../../../../gen/skep/MetricsRow.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import type { Usage } from "../../../../gen/skep/Usage.ts";
import { slotNameOf } from "../../../../model/managed/hostnames.ts";
import { killsOf, memoryLimitOf } from "../../../../model/memory-kills.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import { addUsage, usageAt } from "../../../../model/usage.ts";
import type { Store } from "../../../../store/store.ts";
import type { Restarts } from "./restarts.ts";

export type Totals = Omit<MetricsRow, "id" | "name">;

/** Filters tasks by service and node. "" matches all. */
export interface Scope {
  readonly serviceId: string;
  readonly nodeId: string;
}

export interface TallySource {
  readonly store: Pick<Store, "view">;
  readonly restarts: Pick<Restarts, "of" | "ofSlot">;
  readonly usageOf: (taskId: string) => Usage | null;
  readonly throttlingOf: (taskId: string) => number;
  readonly hostOf: (nodeId: string) => HostUsage | undefined;
  readonly recentKillsOf: (service: Service) => readonly KillCount[];
  /** The traffic of a routed service or of one of its tasks. Undefined if not known yet. */
  readonly trafficOf: (id: string) => Traffic | undefined;
}

export interface TallyVisitor {
  task(task: Task, totals: Totals): void;
  node(node: Node, totals: Totals): void;
  service(service: Service, totals: Totals): void;
}

const noUsage = usageAt([0, 0, 0, 0, 0], 0);

/**
 * Visits each running task, and each node and service with its totals. Tasks on down nodes do not count as running. The
 * store may change at each `yield`, but a visited object always exists.
 */
export function* tally(source: TallySource, scope: Scope, visit: TallyVisitor): Generator<void> {
  const { store, restarts, usageOf } = source;
  const idsOf = (table: "node" | "service", only: string): string[] =>
    only === "" ? Array.from(store.view().all(table), ({ id }) => id) : [only];
  const services = new Map<string, Totals>();
  const nodeKills = new Map<string, number>();
  const routed = new Set<string>();
  for (const id of idsOf("service", scope.serviceId)) {
    const service = store.view().get("service", id);
    if (service?.pendingDelete) continue;
    if (isRouted(service?.spec ?? null)) routed.add(id);
    const totals = emptyTotals(restarts.of(id, scope.nodeId));
    services.set(id, totals);
    for (const { nodeId, count } of service ? source.recentKillsOf(service) : []) {
      if (scope.nodeId === "" || scope.nodeId === nodeId) addKills(totals, count);
      nodeKills.set(nodeId, (nodeKills.get(nodeId) ?? 0) + count);
    }
    yield;
  }
  for (const id of idsOf("node", scope.nodeId)) {
    const node = store.view().get("node", id);
    if (node === undefined) continue;
    const nodeTotals = emptyTotals(restarts.of(scope.serviceId, id));
    const isDown = node.status?.state === "DOWN";
    const host = isDown ? undefined : source.hostOf(id);
    if (host) nodeTotals.host = host;
    addKills(nodeTotals, nodeKills.get(id) ?? 0);
    const tasks = isDown ? [] : store.view().tasksOfNode(id);
    for (const task of tasks) {
      const serviceTotals = services.get(task.serviceId);
      if (serviceTotals === undefined || task.status?.state !== "RUNNING") continue;
      const usage = usageOf(task.id);
      const taskTotals = emptyTotals(restarts.ofSlot(task));
      for (const totals of [taskTotals, serviceTotals, nodeTotals]) addTask(totals, usage);
      if (routed.has(task.serviceId)) setTraffic(taskTotals, source.trafficOf(task.id));
      addKills(taskTotals, killsOf(task));
      if (usage && task.spec?.resources?.limits?.nanoCpus) {
        taskTotals.throttled = source.throttlingOf(task.id);
        serviceTotals.throttled = Math.max(serviceTotals.throttled ?? 0, taskTotals.throttled);
      }
      if (usage) trackNearestMemoryLimit(serviceTotals, task, usage);
      visit.task(task, taskTotals);
    }
    visit.node(node, nodeTotals);
    yield;
  }
  for (const [id, totals] of services) {
    const service = store.view().get("service", id);
    if (routed.has(id) && scope.nodeId === "") setTraffic(totals, source.trafficOf(id));
    if (service !== undefined) visit.service(service, totals);
    yield;
  }
}

/** Records the service's task that is closest to its memory limit. Without a limit, the share is not finite. */
function trackNearestMemoryLimit(serviceTotals: Totals, task: Task, { memoryBytes }: Usage): void {
  const share = memoryBytes / memoryLimitOf(task.spec);
  if (Number.isFinite(share) && share > (serviceTotals.nearestLimit?.share ?? -1))
    serviceTotals.nearestLimit = { taskName: slotNameOf(task), share };
}

function addKills(totals: Totals, count: number): void {
  if (count > 0) totals.memoryKills = (totals.memoryKills ?? 0) + count;
}

function emptyTotals(restarts: number): Totals {
  return { usage: noUsage, restarts, runningTasks: 0, measuredTasks: 0 };
}

function setTraffic(totals: Totals, traffic: Traffic | undefined): void {
  if (traffic !== undefined) totals.traffic = traffic;
}

function addTask(totals: Totals, usage: Usage | null): void {
  // The usage is zero without tasks, null while no task is measured, and otherwise the sum of the measured tasks.
  if (totals.measuredTasks === 0) totals.usage = usage;
  else if (totals.usage !== null && usage !== null) totals.usage = addUsage(totals.usage, usage);
  totals.runningTasks += 1;
  if (usage !== null) totals.measuredTasks += 1;
}
