import { withAddress } from "../../api/syntax/port-addresses/address-text.ts";
import { addressesOverlap } from "../../api/syntax/port-addresses/port-address.ts";
import { portName } from "../../api/syntax/port-addresses/port-uses.ts";
import { type ClusterError, invalidArgument } from "../../base/errors.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { usesHostNetwork } from "../../model/networks/host-network.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import { hasAddressFor, isBound, portUseOf } from "../../model/networks/service-ports.ts";
import { nameOf } from "../../model/object-name.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPendingDelete } from "../common/resolve.ts";

/**
 * Throws INVALID_ARGUMENT when another service or the tunnel uses one of the ports. An ingress port is in use on every node,
 * so it conflicts with every other use. Conflicts between host-mode ports are resolved by the scheduler.
 */
export function checkPublishedPorts(view: StoreView, spec: ServiceSpec, ownId: string): void {
  const requested = (spec.endpoint?.ports ?? []).filter((port) => port.publishedPort !== 0);
  if (requested.length === 0) return;
  checkTunnelPorts(view, requested, view.get("service", ownId));
  for (const service of view.all("service")) {
    if (service.id === ownId || isPendingDelete(service)) continue;
    for (const usedPort of portsOf(service)) {
      const clash = requested.find((port) => clashes(port, usedPort));
      if (clash !== undefined) throw portInUseError(clash, service, usedPort);
    }
  }
}

/** Warns about ports bound to a specific host IP that no node has. */
export function boundPortWarnings(view: StoreView, spec: ServiceSpec | null): string[] {
  const bound = spec?.endpoint?.ports.filter(isBound) ?? [];
  if (bound.length === 0) return [];
  const nodes = [...view.all("node")];
  const unserved = bound.find(({ hostIp }) => !nodes.some((node) => hasAddressFor(node, hostIp)));
  if (unserved === undefined) return [];
  const name = portName(portUseOf(unserved));
  return [`no node has reported the address of port ${name}: it is served once one has it`];
}

/** Warns if a host-mode port is bound to a host IP, which has no effect for tasks on the host network. */
export function hostModeWarnings(spec: ServiceSpec | null): string[] {
  const ports = spec?.endpoint?.ports.filter(({ publishMode }) => publishMode === "HOST") ?? [];
  const bound = ports.find(isBound);
  if (bound === undefined || !usesHostNetwork(spec?.task)) return [];
  return [
    `the address ${bound.hostIp} of target port ${bound.targetPort} closes nothing on the host's network: let the program itself listen on that address only`,
  ];
}

// A published port would get the packets of the other nodes. A service may keep a port that it has already.
function checkTunnelPorts(
  view: StoreView,
  requested: readonly PortConfig[],
  service: Service | undefined,
): void {
  if (!encryptsAll(view.cluster()?.spec)) return;
  const before = service ? portsOf(service) : [];
  for (const { protocol, publishedPort, publishMode } of requested) {
    if (protocol !== "UDP") continue;
    if (before.some((port) => port.protocol === "UDP" && port.publishedPort === publishedPort))
      continue;
    const ports = [...view.all("node")].flatMap(
      ({ description }) => description?.wireguardPort ?? [],
    );
    const isSpared = publishMode === "HOST" && ports.some((port) => port !== publishedPort);
    if (isSpared || !ports.includes(publishedPort)) continue;
    throw invalidArgument(
      `port ${publishedPort}/udp carries the encrypted traffic between the nodes; publish another port, or start skepd with another --wireguard-port on each node`,
    );
  }
}

function portsOf(service: Service): readonly PortConfig[] {
  return [...(service.spec?.endpoint?.ports ?? []), ...(service.endpoint?.ports ?? [])];
}

function clashes(a: PortConfig, b: PortConfig): boolean {
  return (
    a.publishedPort === b.publishedPort &&
    a.protocol === b.protocol &&
    addressesOverlap(a.hostIp, b.hostIp) &&
    (a.publishMode === "INGRESS" || b.publishMode === "INGRESS")
  );
}

function portInUseError(port: PortConfig, service: Service, taken: PortConfig): ClusterError {
  const as = taken.publishMode === "INGRESS" ? "an ingress port" : "a host-published port";
  const where = isBound(taken) ? ` on ${taken.hostIp}` : "";
  const name = nameOf(service);
  return invalidArgument(
    `port '${withAddress(port.hostIp, String(port.publishedPort))}' is already in use by service '${name}' (${service.id}) as ${as}${where}`,
  );
}
