import {
  addressLabel,
  isLabelled,
  type PortShape,
  readAddressLabel,
  spreadPorts,
  withLabelledAddresses,
} from "../../../api/syntax/port-addresses/address-label.ts";
import { portName } from "../../../api/syntax/port-addresses/port-uses.ts";
import { fewNames } from "../../../base/lists.ts";
import type { PortConfig } from "../../../gen/skep/PortConfig.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { isBound, portUseOf } from "../../../model/networks/service-ports.ts";
import { JsonObject } from "../fields/json-object.ts";

/** Adapts the generic port functions to `PortConfig`. */
const shape: PortShape<PortConfig> = {
  useOf: portUseOf,
  withHostIp: (port, hostIp) => ({ ...port, hostIp }),
};

/** Binds the ports to the host IPs that the service's host-ip label specifies. Throws INVALID_ARGUMENT. */
export function labelledPorts(
  ports: readonly PortConfig[],
  labels: Readonly<Record<string, string>>,
): PortConfig[] {
  return withLabelledAddresses(ports, readAddressLabel(labels), shape);
}

/** A warning if the label names a port that is not published. Docker's `--publish-rm` leaves the label as it is. */
export function addressLabelWarnings({ annotations, endpoint }: ServiceSpec): string[] {
  const uses = endpoint?.ports.map(portUseOf) ?? [];
  const unused = readAddressLabel(annotations?.labels).find(
    (entry) => !uses.some((use) => isLabelled(entry, use)),
  );
  if (unused === undefined) return [];
  return [
    `the label ${addressLabel} names port ${unused.first}/${unused.protocol}, which the service does not publish: it needs the published port, not the target`,
  ];
}

/** Whether the client that sent this service spec knows the field HostIP. */
export function hasHostIpField(body: unknown): boolean {
  const endpoint = new JsonObject(body).object("EndpointSpec");
  return endpoint?.objects("Ports", (port) => port.has("HostIP")).includes(true) ?? false;
}

/**
 * Restores the current host IPs of ports in a spec from a client that does not know the field HostIP. For ports that
 * the host-ip label names, the label wins.
 */
export function preserveHostIps(
  spec: ServiceSpec,
  current: ServiceSpec | null,
): { spec: ServiceSpec; warnings: string[] } {
  const before = current?.endpoint?.ports ?? [];
  if (spec.endpoint === null || !before.some(isBound)) return { spec, warnings: [] };
  const entries = readAddressLabel(spec.annotations?.labels);
  const isSetByLabel = (port: PortConfig) =>
    entries.some((entry) => isLabelled(entry, portUseOf(port)));
  const requested = spec.endpoint.ports;
  const previousOf = previousPortFinder(before, requested);
  // Repeats each port once for every host IP that it had before.
  const restoredPorts = spreadPorts(requested, shape, (port) =>
    isSetByLabel(port) ? [] : previousOf(port).map(({ hostIp }) => hostIp),
  );
  const ports = isSameSet(restoredPorts, before) ? [...before] : restoredPorts;
  const preserved = ports.filter((port) => isBound(port) && !isSetByLabel(port));
  return {
    spec: { ...spec, endpoint: { ...spec.endpoint, ports } },
    warnings: preserved.length === 0 ? [] : [preservedWarning(preserved)],
  };
}

/**
 * Returns a function that matches a port to its previous entries: by published and target port, else by published port,
 * else by the target of a removed port that was bound to a host IP.
 */
function previousPortFinder(
  before: readonly PortConfig[],
  requested: readonly PortConfig[],
): (port: PortConfig) => readonly PortConfig[] {
  const published = (port: PortConfig) => `${port.publishedPort}/${port.protocol}`;
  const target = (port: PortConfig) => `${port.targetPort}/${port.protocol}`;
  const both = (port: PortConfig) => `${port.publishedPort}:${target(port)}`;
  const remaining = new Set(requested.map(both));
  const gone = before.filter((port) => !remaining.has(both(port)));
  const byBoth = Map.groupBy(before, both);
  const byPublished = Map.groupBy(
    gone.filter(({ publishedPort }) => publishedPort !== 0),
    published,
  );
  const byTarget = Map.groupBy(gone.filter(isBound), target);
  return (port) =>
    byBoth.get(both(port)) ?? byPublished.get(published(port)) ?? byTarget.get(target(port)) ?? [];
}

// Used to keep the stored order, since reordering the same ports would replace the service's tasks.
function isSameSet(a: readonly PortConfig[], b: readonly PortConfig[]): boolean {
  const textOf = (port: PortConfig) =>
    [portName(portUseOf(port)), port.targetPort, port.publishMode, port.name].join(" ");
  const texts = new Set(a.map(textOf));
  return a.length === b.length && b.every((port) => texts.has(textOf(port)));
}

function preservedWarning(ports: readonly PortConfig[]): string {
  const named = fewNames(ports.map((port) => portName(portUseOf(port))));
  return `these ports keep their addresses, which this client cannot send: ${named}. To change them, use skep or the label ${addressLabel}`;
}
