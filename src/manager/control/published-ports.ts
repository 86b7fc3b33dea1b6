import { ClusterError } from "../../base/errors.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPendingDelete } from "../common/resolve.ts";

/**
 * Throws INVALID_ARGUMENT when another service has published one of the ports. An ingress port is in use on every node,
 * so it conflicts with every other use. Conflicts between host-mode ports are resolved by the scheduler.
 */
export function checkPublishedPorts(view: StoreView, spec: ServiceSpec, ownId: string): void {
  const wanted = (spec.endpoint?.ports ?? []).filter((port) => port.publishedPort !== 0);
  if (wanted.length === 0) return;
  for (const service of view.all("service")) {
    if (service.id === ownId || isPendingDelete(service)) continue;
    for (const usedPort of portsOf(service)) {
      const clash = wanted.find((port) => clashes(port, usedPort));
      if (clash !== undefined) throw inUse(clash, service, usedPort);
    }
  }
}

function portsOf(service: Service): readonly PortConfig[] {
  return [...(service.spec?.endpoint?.ports ?? []), ...(service.endpoint?.ports ?? [])];
}

function clashes(a: PortConfig, b: PortConfig): boolean {
  return (
    a.publishedPort === b.publishedPort &&
    a.protocol === b.protocol &&
    (a.publishMode === "INGRESS" || b.publishMode === "INGRESS")
  );
}

function inUse(port: PortConfig, service: Service, taken: PortConfig): ClusterError {
  const as = taken.publishMode === "INGRESS" ? "an ingress port" : "a host-published port";
  const name = service.spec?.annotations?.name ?? "";
  return new ClusterError(
    "INVALID_ARGUMENT",
    `port '${port.publishedPort}' is already in use by service '${name}' (${service.id}) as ${as}`,
  );
}
