import { familyOf } from "../../base/cidr.ts";
import type { Endpoint } from "../../gen/skep/Endpoint.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { NetworkAttachment } from "../../gen/skep/NetworkAttachment.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { hostNetwork } from "../../model/networks/host-network.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { routesOf } from "../../model/routes/service-routes.ts";
import { sameEndpoint } from "../../model/specs/same-specs.ts";
import { atLeast } from "../../model/task-state.ts";
import type { AllocationOutcome, AllocationRefusal } from "./allocate-network.ts";
import {
  familiesOf,
  missingAddressReason,
  type NetworkDirectory,
  usesIngress,
} from "./allocate-service.ts";
import type { Ledger } from "./ledger.ts";

/** Whether the task is waiting for the allocator. A task that was shut down while still NEW needs no allocation. */
export function awaitsAllocation(task: Task): boolean {
  return task.status?.state === "NEW" && !atLeast(task.desiredState, "SHUTDOWN");
}

/**
 * Allocates one address per family on each of the task's networks, and on the ingress network if its service publishes
 * ports there or has routes.
 */
export function allocateAttachments(
  task: Task,
  service: Service | undefined,
  networks: NetworkDirectory,
  ledger: Ledger,
): AllocationOutcome<NetworkAttachment[]> {
  const attachments: NetworkAttachment[] = [];
  const attach = (
    network: Network,
    aliases: readonly string[],
    staticAddresses: readonly string[] = [],
  ): AllocationRefusal | undefined => {
    if (attachments.some(({ networkId }) => networkId === network.id)) return undefined;
    const addresses: string[] = [];
    // Addresses on node-local networks are allocated by the node.
    for (const family of isOverlay(network) ? familiesOf(network) : []) {
      const requested = staticAddresses.find((ip) => familyOf(ip) === family);
      const address =
        requested === undefined
          ? ledger.takeAddress(network.id, task.id, family)
          : ledger.takeRequestedAddress(network.id, requested, task.id);
      if (address === undefined) return missingAddressReason(network, ledger, family, requested);
      addresses.push(address);
    }
    attachments.push({
      networkId: network.id,
      addresses,
      aliases: [...aliases],
    });
    return undefined;
  };
  for (const { target, aliases, addresses } of task.spec?.networks ?? []) {
    if (target === hostNetwork) continue;
    const network = networks.find(target);
    if (network === undefined) return { refused: `network ${target} does not exist` };
    const refused = attach(network, aliases, addresses);
    if (refused !== undefined) return refused;
  }
  const hasRoutes = routesOf(task.serviceAnnotations?.labels).length > 0;
  const hasOwnPorts = task.endpoint?.spec?.ports.some(
    ({ publishMode }) => publishMode === "INGRESS",
  );
  if (hasRoutes || hasOwnPorts || (service !== undefined && usesIngress(service))) {
    if (networks.ingress === undefined) return { refused: "there is no ingress network" };
    const refused = attach(networks.ingress, []);
    if (refused !== undefined) return refused;
  }
  return { granted: attachments };
}

/**
 * The endpoint of a new task: that of its service, unless the task has an earlier revision and brings that revision's
 * ports. An ingress port without a fixed number has the number that the service publishes for its target port.
 */
export function endpointOfTask({ endpoint: own }: Task, ofService: Endpoint): Endpoint {
  if (own === null || sameEndpoint(own.spec, ofService.spec)) return ofService;
  const requested = own.spec?.ports ?? [];
  const ports = requested.flatMap((port) => {
    if (port.publishMode !== "INGRESS" || port.publishedPort !== 0) return port;
    const isSameTarget = (other: PortConfig) =>
      other.publishMode === "INGRESS" &&
      other.targetPort === port.targetPort &&
      other.protocol === port.protocol;
    return [...ofService.ports, ...own.ports].find(isSameTarget) ?? [];
  });
  // If a number is no longer known, the task takes the service's ports. A rollback then replaces it.
  return ports.length === requested.length ? { ...ofService, spec: own.spec, ports } : ofService;
}
