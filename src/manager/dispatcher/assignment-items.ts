import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { must } from "../../base/assert.ts";
import type { Assignment } from "../../gen/skep/Assignment.ts";
import type { Endpoint } from "../../gen/skep/Endpoint.ts";
import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { NetworkAssignment } from "../../gen/skep/NetworkAssignment.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceAssignment } from "../../gen/skep/ServiceAssignment.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { defaultVxlanPort } from "../../model/defaults.ts";
import { keepsAddresses, mayStillRun } from "../../model/may-still-run.ts";
import {
  drainPeriodMs,
  keepSourcePorts,
  stopDelayOf,
} from "../../model/networks/balancer-labels.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { probeMtuOf } from "../../model/networks/probe-mtu.ts";
import { isBound } from "../../model/networks/service-ports.ts";
import { taskHostname } from "../../model/networks/task-hostname.ts";
import { nameOf } from "../../model/object-name.ts";
import { isRouted, routedPorts } from "../../model/routes/service-routes.ts";
import { desiredProbes } from "../../model/routes/update-probe.ts";
import { taskName } from "../../model/task-name.ts";
import { atLeast } from "../../model/task-state.ts";
import { toDuration } from "../../model/time.ts";
import { servesIfReachable } from "../../model/unreachable.ts";
import type { StoreEvent } from "../../store/objects.ts";
import { nodeSources, taskSources } from "./vxlan-senders.ts";

/** The key of an assignment within a node's set: "task/ID", "endpoint/NETWORK/TASK" and so on. */
export type ItemKey = `${ItemKind}/${string}`;
export type ItemKind = NonNullable<Assignment["item"]>;

/** The order of kinds in a message: items come after those that they refer to. */
export const itemKinds: readonly ItemKind[] = [
  "network",
  "secret",
  "config",
  "service",
  "endpoint",
  "volume",
  "task",
  "certificate",
  "route",
  "proxy",
];

/** Splits a key into kind and id. */
export function splitKey(key: ItemKey): { readonly kind: ItemKind; readonly id: string } {
  const slash = key.indexOf("/");
  return { kind: key.slice(0, slash) as ItemKind, id: key.slice(slash + 1) };
}

/** Whether the task is assigned to a node, and so belongs in that node's assignments. */
export function isAssigned(task: Task): boolean {
  return task.nodeId !== "" && atLeast(task.status?.state ?? "NEW", "ASSIGNED");
}

/** Whether the task still needs its secrets and configs. */
export function isLive(task: Task): boolean {
  return isAssigned(task) && mayStillRun(task);
}

/** Whether the event only changes a task's status, in a way that does not affect its node's assignments. */
export function isStatusOnlyChange({
  kind,
  object,
  previous,
}: StoreEvent & { table: "task" }): boolean {
  if (kind !== "update" || previous === undefined) return false;
  // With a preflight (`trial`), a node is assigned a copy of the task, which depends on the task's status.
  if (object.trial) return false;
  if (isAssigned(object) !== isAssigned(previous) || isLive(object) !== isLive(previous))
    return false;
  // Reference equality is enough, because the store shares unchanged fields between versions of an object.
  const isUnchanged = (key: keyof Task) =>
    key === "status" || key === "meta" || object[key] === previous[key];
  return [object, previous].every((task) =>
    (Object.keys(task) as (keyof Task)[]).every(isUnchanged),
  );
}

/** Whether the allocator has set everything that nodes need to join the network. */
export function isAllocated(network: Network): boolean {
  if (!isOverlay(network)) return true;
  return network.vni !== 0 && (network.ipam?.configs[0]?.subnet ?? "") !== "";
}

/** The network as it is sent to a node. */
export function networkItem(
  network: Network,
  node: Node | undefined,
  vxlanPort: number,
): NetworkAssignment {
  const pool = network.ipam?.configs[0];
  const attachment = node?.attachments.find(({ networkId }) => networkId === network.id);
  return {
    id: network.id,
    name: nameOf(network),
    vni: network.vni,
    subnet: pool?.subnet ?? "",
    gateway: pool?.gateway ?? "",
    internal: network.spec?.internal ?? false,
    ingress: network.spec?.ingress ?? false,
    driverOptions: network.spec?.driver?.options ?? {},
    nodeAddress: attachment?.addresses[0] ?? "",
    vxlanPort: vxlanPort || defaultVxlanPort,
    labels: network.spec?.annotations?.labels ?? {},
    attachable: network.spec?.attachable ?? false,
    createdAt: network.meta?.createdAt ?? null,
    // A single subnet is already described by `subnet` and `gateway`.
    ...((network.ipam?.configs.length ?? 0) > 1 && { ipam: network.ipam }),
    ...(!isOverlay(network) && { localSpec: network.spec }),
  };
}

/** The task's endpoint on each of its networks. They exist from ASSIGNED on, for as long as it keeps its addresses. */
export function endpointsOfTask(
  task: Task,
  node: Node | undefined,
  ingressNetworks: ReadonlySet<string>,
): EndpointAssignment[] {
  if (!isAssigned(task) || !keepsAddresses(task) || task.networks.length === 0) return [];
  // A terminated task gives up its DNS names, because its replacement may use the same ones.
  const hasNames = mayStillRun(task);
  const hostname = hasNames ? taskHostname(task, node) : "";
  return task.networks.flatMap((attachment) => {
    const [address, address6] = attachment.addresses;
    if (address === undefined) return [];
    const isIngress = ingressNetworks.has(attachment.networkId);
    const routed = isIngress ? routedPorts(task.serviceAnnotations?.labels) : [];
    return {
      id: `${attachment.networkId}/${task.id}`,
      networkId: attachment.networkId,
      taskId: task.id,
      taskName: task.spec?.attachment?.containerName ?? taskName(task),
      slot: task.slot,
      serviceId: task.serviceId,
      serviceName: task.serviceAnnotations?.name ?? "",
      nodeId: task.nodeId,
      address,
      ...(address6 !== undefined && { address6 }),
      dataPathAddress: node?.description?.dataPathAddress ?? "",
      aliases: hasNames ? attachment.aliases : [],
      hostname,
      serving: isServing(task),
      ...(servesIfReachable(task) && { servesIfReachable: true }),
      ...(task.forwarding && { forwarding: task.forwarding }),
      ports: isIngress ? ingressPorts(task.endpoint) : [],
      ...(routed.length > 0 && { routed: { ports: routed } }),
      ...taskSources(node),
      ...probeMtuOf(node, task),
    };
  });
}

/** The node's own endpoints on networks. */
export function endpointsOfNode(node: Node): EndpointAssignment[] {
  // `takesPassed` means that the node's HTTP proxy accepts requests forwarded by other proxies.
  return node.attachments.flatMap(({ networkId, addresses }) => {
    const address = addresses[0];
    if (address === undefined) return [];
    return {
      id: `${networkId}/${node.id}`,
      networkId,
      taskId: "",
      taskName: "",
      slot: 0,
      serviceId: "",
      serviceName: "",
      nodeId: node.id,
      address,
      dataPathAddress: node.description?.dataPathAddress ?? "",
      aliases: [],
      hostname: "",
      serving: false,
      ports: [],
      ...(node.description?.proxy?.takesPassed &&
        node.status?.state !== "DOWN" && { hasProxy: true }),
      ...nodeSources(node),
      ...probeMtuOf(node),
    };
  });
}

/** The data of a service that load balancers and DNS need. */
export function serviceItem(service: Service): ServiceAssignment {
  const attachments = service.spec?.task?.networks ?? [];
  const ports = service.endpoint?.ports ?? [];
  const probed = desiredProbes(service);
  const stopDelay = stopDelayOf(service.spec?.annotations?.labels);
  return {
    id: service.id,
    name: nameOf(service),
    stack: service.spec?.annotations?.labels[stackLabel] ?? "",
    mode: service.spec?.endpoint?.mode ?? "VIP",
    virtualIps: service.endpoint?.virtualIps ?? [],
    ports: ports.filter((port) => !isBound(port)),
    boundPorts: ports.filter(isBound),
    keepSourcePorts: keepSourcePorts(service.spec?.annotations?.labels),
    stopDelay: toDuration(stopDelay.ms),
    stopDelayIsAutomatic: stopDelay.isAutomatic,
    drainPeriod: toDuration(drainPeriodMs(service.spec?.annotations?.labels)),
    aliases: attachments
      .filter(({ aliases }) => aliases.length > 0)
      .map(({ target, aliases }) => ({ networkId: target, names: aliases })),
    ...(probed.routes.length > 0 && { probed }),
  };
}

/** The networks whose nodes must know the service. All nodes are on the ingress network. */
export function networksOfService(service: Service): Set<string> {
  return new Set([
    ...(service.spec?.task?.networks ?? []).map(({ target }) => target),
    ...(service.endpoint?.virtualIps ?? []).map(({ networkId }) => networkId),
  ]);
}

/** Whether the service has published ports on every node, or routes. */
export function isOnIngress(service: Service): boolean {
  return ingressPorts(service.endpoint).length > 0 || isRouted(service.spec);
}

function ingressPorts(endpoint: Endpoint | null): PortConfig[] {
  return endpoint?.ports.filter(({ publishMode }) => publishMode === "INGRESS") ?? [];
}

/** The message for an assignment that was removed. */
export function removedItem(key: ItemKey): Assignment {
  const { kind, id } = splitKey(key);
  return { [kind]: { id }, item: kind } as Assignment;
}

/**
 * Whether two assignments are equivalent, so that `b` need not be sent to a node that has `a`. A task's status and meta
 * are ignored, because the status came from the node. Secrets and configs are compared by version.
 */
export function sameItem(a: Assignment, b: Assignment): boolean {
  if (a === b) return true;
  if (a.item !== b.item) return false;
  switch (a.item) {
    case "task":
      return sameTask(must(a.task, "task"), must(b.task, "task"));
    case "secret":
      return a.secret?.meta?.version?.index === b.secret?.meta?.version?.index;
    case "config":
      return a.config?.meta?.version?.index === b.config?.meta?.version?.index;
    default:
      return isDeepStrictEqual(a, b);
  }
}

function sameTask(a: Task, b: Task): boolean {
  if (a === b) return true;
  const isSame = (key: keyof Task) =>
    key === "status" || key === "meta" || a[key] === b[key] || isDeepStrictEqual(a[key], b[key]);
  return [a, b].every((task) => (Object.keys(task) as (keyof Task)[]).every(isSame));
}
