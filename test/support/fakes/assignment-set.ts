import type { Assignment } from "../../../src/gen/skep/Assignment.ts";
import type { AssignmentChange } from "../../../src/gen/skep/AssignmentChange.ts";
import {
  endpointsOfNode,
  endpointsOfTask,
  type ItemKey,
  isAllocated,
  isOnIngress,
  networkItem,
  networksOfService,
  serviceItem,
} from "../../../src/manager/dispatcher/assignment-items.ts";
import {
  byKind,
  changeOf,
  interestsOf,
  taskItem,
} from "../../../src/manager/dispatcher/assignments.ts";
import type { StoreView } from "../../../src/store/store-view.ts";

/** The assignments of a node, by key. */
export type AssignmentItems = ReadonlyMap<ItemKey, Assignment>;

/** Computes all assignments of a node from scratch, to check what `NodeAssignments` updates incrementally. */
export function assignmentSet(
  view: StoreView,
  nodeId: string,
  held: ReadonlySet<string> = new Set(),
): AssignmentItems {
  const items = new Map<ItemKey, Assignment>();
  const node = view.get("node", nodeId);
  const ingress = new Set(
    [...view.all("network")].filter(({ spec }) => spec?.ingress === true).map(({ id }) => id),
  );
  const { tasks, secrets, configs, networks } = interestsOf(view.tasksOfNode(nodeId), ingress);
  const vxlanPort = view.cluster()?.networkDefaults?.vxlanPort ?? 0;
  for (const id of networks) {
    const network = view.get("network", id);
    if (network !== undefined && isAllocated(network)) {
      items.set(`network/${id}`, {
        network: networkItem(network, node, vxlanPort),
        item: "network",
      });
    }
  }
  for (const id of secrets) {
    const secret = view.get("secret", id);
    if (secret !== undefined) items.set(`secret/${id}`, { secret, item: "secret" });
  }
  for (const id of configs) {
    const config = view.get("config", id);
    if (config !== undefined) items.set(`config/${id}`, { config, item: "config" });
  }
  for (const service of view.all("service")) {
    const concerns = [...networksOfService(service)].some((id) => networks.has(id));
    if (concerns || isOnIngress(service)) {
      items.set(`service/${service.id}`, { service: serviceItem(service), item: "service" });
    }
  }
  const endpoints = [
    ...[...view.all("task")].flatMap((task) =>
      endpointsOfTask(task, view.get("node", task.nodeId), ingress),
    ),
    ...[...view.all("node")].flatMap(endpointsOfNode),
  ];
  for (const endpoint of endpoints) {
    if (networks.has(endpoint.networkId)) {
      items.set(`endpoint/${endpoint.id}`, { endpoint, item: "endpoint" });
    }
  }
  for (const id of tasks) {
    const task = view.get("task", id);
    if (task !== undefined) items.set(`task/${id}`, taskItem(task, held.has(id)));
  }
  return items;
}

/** Returns the changes that turn one set into another, in the order in which a node applies them. */
export function diffAssignments(
  before: AssignmentItems,
  after: AssignmentItems,
): AssignmentChange[] {
  const keys = new Set([...before.keys(), ...after.keys()]);
  return [...keys]
    .flatMap((key) => changeOf(key, before.get(key), after.get(key)) ?? [])
    .sort(byKind);
}
