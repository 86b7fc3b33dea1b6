import { addressLabel } from "../../api/syntax/port-addresses/address-label.ts";
import { addressesOverlap } from "../../api/syntax/port-addresses/port-address.ts";
import type { PortJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { requireFeature } from "../../client/connection/daemon-features.ts";

/** Throws FAILED_PRECONDITION if a spec has ports with addresses, and the daemon would open them on all addresses. */
export async function requirePortAddresses(
  client: ApiClient,
  specs: readonly ServiceSpecJson[],
): Promise<void> {
  const bound = specs.find((spec) => hasAddresses(spec) || addressLabel in (spec.Labels ?? {}));
  if (bound === undefined) return;
  const text = `service ${bound.Name} has a port with an address, which the daemon at ${client.host} would publish on all addresses: upgrade it first`;
  await requireFeature(client, "port-addresses", text);
}

/** Pure: the spec for an update of `present`. The daemon keeps the addresses of ports unless the spec names some. */
export function withNamedAddresses(
  spec: ServiceSpecJson,
  present: ServiceSpecJson,
): ServiceSpecJson {
  if (!hasAddresses(present)) return spec;
  const Ports = (spec.EndpointSpec?.Ports ?? []).map((port) => ({ HostIP: "", ...port }));
  return { ...spec, EndpointSpec: { ...spec.EndpointSpec, Ports } };
}

/** Pure: an added port replaces those with the same numbers on one of its addresses. */
export function withAddedPorts(
  before: readonly PortJson[],
  added: readonly PortJson[],
): PortJson[] {
  const isReplaced = (port: PortJson) =>
    added.some(
      (other) =>
        other.TargetPort === port.TargetPort &&
        isSameNumber(other, port) &&
        addressesOverlap(other.HostIP, port.HostIP),
    );
  return [...before.filter((port) => !isReplaced(port)), ...added];
}

/** Whether both have the same published port and protocol. */
export function isSameNumber(a: PortJson, b: PortJson): boolean {
  return (
    (a.PublishedPort ?? 0) === (b.PublishedPort ?? 0) &&
    (a.Protocol ?? "tcp") === (b.Protocol ?? "tcp")
  );
}

function hasAddresses({ EndpointSpec }: ServiceSpecJson): boolean {
  return EndpointSpec?.Ports?.some(({ HostIP }) => HostIP) ?? false;
}
