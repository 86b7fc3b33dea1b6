import { addressLabel } from "../../api/syntax/port-addresses/address-label.ts";
import { addressesOverlap } from "../../api/syntax/port-addresses/port-address.ts";
import type { PortJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";

/** Throws FAILED_PRECONDITION if a spec binds a port to a host IP, but the daemon would publish it on all addresses. */
export async function requirePortAddresses(
  client: ApiClient,
  specs: readonly ServiceSpecJson[],
): Promise<void> {
  const bound = specs.find((spec) => hasAddresses(spec) || addressLabel in (spec.Labels ?? {}));
  if (bound === undefined) return;
  await requireSkepd(client, `the address of a port of service ${bound.Name}`);
}

/**
 * Sets `HostIP` explicitly on every port, so that an update can clear it. The daemon preserves the current host IPs if
 * a spec has none.
 */
export function withExplicitHostIps(
  spec: ServiceSpecJson,
  current: ServiceSpecJson,
): ServiceSpecJson {
  if (!hasAddresses(current)) return spec;
  const Ports = (spec.EndpointSpec?.Ports ?? []).map((port) => ({ HostIP: "", ...port }));
  return { ...spec, EndpointSpec: { ...spec.EndpointSpec, Ports } };
}

/** Adds ports, replacing existing ones with the same port numbers and an overlapping host IP. */
export function withAddedPorts(
  before: readonly PortJson[],
  added: readonly PortJson[],
): PortJson[] {
  const isReplaced = (port: PortJson) =>
    added.some(
      (other) =>
        other.TargetPort === port.TargetPort &&
        isSamePublishedPort(other, port) &&
        addressesOverlap(other.HostIP, port.HostIP),
    );
  return [...before.filter((port) => !isReplaced(port)), ...added];
}

/** Whether both have the same published port and protocol. */
export function isSamePublishedPort(a: PortJson, b: PortJson): boolean {
  return (
    (a.PublishedPort ?? 0) === (b.PublishedPort ?? 0) &&
    (a.Protocol ?? "tcp") === (b.Protocol ?? "tcp")
  );
}

function hasAddresses({ EndpointSpec }: ServiceSpecJson): boolean {
  return EndpointSpec?.Ports?.some(({ HostIP }) => HostIP) ?? false;
}
