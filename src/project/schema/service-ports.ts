import {
  readAddressLabel,
  withLabelledAddresses,
} from "../../api/syntax/port-addresses/address-label.ts";
import { type PortUse, PortUses, portName } from "../../api/syntax/port-addresses/port-uses.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { errorMessage } from "../../base/errors.ts";
import { child, isNull, itemsOf, textOf } from "../load/tree.ts";
import type { Problems } from "../problems.ts";
import type { ServiceFields } from "./decode-service.ts";
import { locationOf, type Project, type ProjectService } from "./project.ts";

type Port = NonNullable<ServiceFields["ports"]>[number];

/**
 * The service's ports as the daemon stores them, with host addresses from the address label. Throws INVALID_ARGUMENT.
 */
export function servicePorts({ ports = [], deploy }: Omit<ServiceFields, "build">): Port[] {
  return withLabelledAddresses(ports, readAddressLabel(deploy?.labels), {
    useOf: portUse,
    withHostIp: (port, host_ip) => ({ ...port, host_ip }),
  });
}

/** The host port that a mapping occupies. A `published` of 0 means any free port. */
export function portUse({ published = 0, protocol = "tcp", host_ip }: Port): PortUse {
  return { published, protocol, hostIp: host_ip };
}

/** A port in ingress mode is taken on every node. Ports in host mode conflict only when tasks share a node. */
export function checkPublishedPorts({ services }: Project, problems: Problems): void {
  const taken = new PortUses<PortUse & { readonly name: string; readonly mode: string }>();
  for (const service of services) {
    const { name } = service;
    const uses = checkedPorts(service, problems)
      .map((port) => ({ ...portUse(port), name, mode: port.mode ?? "ingress" }))
      .filter(({ published }) => published !== 0);
    for (const use of uses) {
      const other = taken.overlapping(use).find(({ mode }) => [mode, use.mode].includes("ingress"));
      if (other === undefined) continue;
      problems.error(
        locationOf(service, "ports"),
        `services.${name}.ports: port ${portName(use)} is published by service ${other.name} too`,
      );
    }
    for (const use of uses) taken.add(use);
  }
}

/**
 * Reports each invalid `host_ip` that `stack deploy` has skipped, which would publish its port on all addresses. A
 * service that already publishes the port in that way still deploys, because early versions ignored the key.
 */
export function checkPortAddresses(
  { name, fields, tree }: ProjectService,
  problems: Problems,
): void {
  const written = itemsOf(child(tree, "ports"));
  // After an error, the decoded ports may not correspond to the written ones.
  if (problems.isComposeMode || written.length !== fields.ports?.length) return;
  for (const [index, port] of fields.ports.entries()) {
    const address = child(written[index], "host_ip");
    const meansAll = isNull(address) || ["", "*"].includes(textOf(address) ?? "other");
    if (address === undefined || meansAll || port.host_ip !== undefined) continue;
    const { published, protocol } = portUse(port);
    const isOpen = (running: ServiceSpecJson | undefined) =>
      (running?.EndpointSpec?.Ports ?? []).some(
        ({ HostIP, TargetPort, PublishedPort = 0, Protocol = "tcp" }) =>
          !HostIP &&
          TargetPort === port.target &&
          PublishedPort === published &&
          Protocol === protocol,
      );
    problems.drop({
      location: address.location,
      message: `services.${name}.ports[${index}].host_ip is invalid, so the port would be open on all addresses; give an IP address or a subnet, or remove it`,
      harmlessFor: { service: name, test: isOpen },
    });
  }
}

function checkedPorts(service: ProjectService, problems: Problems): Port[] {
  try {
    return servicePorts(service.fields);
  } catch (error) {
    const location = locationOf(service, "deploy", "labels");
    problems.error(location, `services.${service.name}: ${errorMessage(error)}`);
    return [];
  }
}
