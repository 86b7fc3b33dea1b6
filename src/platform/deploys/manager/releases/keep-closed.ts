import { withoutLabelledPorts } from "../../../../api/syntax/port-addresses/address-label.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { PortConfig } from "../../../../gen/skep/PortConfig.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { AdjustedSpec } from "../../../../manager/control/admission.ts";
import { exposureOf } from "../../../../model/networks/database-ports.ts";
import { usesHostNetwork } from "../../../../model/networks/host-network.ts";
import { keepMetadataAccess } from "../../../../model/networks/metadata-rollback.ts";
import { specName } from "../../../../model/object-name.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** Amends the spec that a rollback restores, so that it opens neither a database's port nor the metadata service. */
export function keepClosed(
  view: StoreView,
  restored: ServiceSpec,
  isAccepted: (name: string) => boolean,
): AdjustedSpec {
  const name = specName(restored);
  const stored = view.byName("service", name);
  if (usesHostNetwork(restored.task)) {
    const opens = stored !== undefined && !usesHostNetwork(stored.spec?.task);
    const warning = `service ${name} returns to the host's network, where Skep closes neither its ports nor the cloud's metadata service`;
    return { spec: restored, warnings: opens ? [warning] : [] };
  }
  const ports = keepPortsClosed(view, restored, stored, isAccepted);
  const { spec, warnings } = stored
    ? keepMetadataAccess(ports.spec, stored, isAccepted)
    : unchanged(ports.spec);
  return { spec, warnings: [...ports.warnings, ...warnings] };
}

function keepPortsClosed(
  view: StoreView,
  spec: ServiceSpec,
  stored: Service | undefined,
  isAccepted: (name: string) => boolean,
): AdjustedSpec {
  const currentOf = ({ targetPort, protocol }: PortConfig) =>
    stored?.spec?.endpoint?.ports.filter(
      (port) => port.targetPort === targetPort && port.protocol === protocol,
    ) ?? [];
  const reopened = spec.endpoint?.ports.filter((port) => {
    if (!isOnAllAddresses(port) || currentOf(port).some(isOnAllAddresses)) return false;
    const exposure = exposureOf(spec, [port], view.all("node"));
    return exposure !== undefined && !isAccepted(exposure.name);
  });
  if (!spec.endpoint || !reopened?.length) return unchanged(spec);
  const ports = spec.endpoint.ports.flatMap((port) =>
    reopened.includes(port)
      ? currentOf(port).map((current) => ({
          ...current,
          publishMode: port.publishMode,
          publishedPort: port.publishedPort,
        }))
      : port,
  );
  const warnings = reopened.map(
    ({ targetPort }) =>
      `port ${targetPort} of database ${specName(spec)} stays closed to the internet, unlike in the earlier version; to open it, publish it with the address 0.0.0.0`,
  );
  const endpoint = { ...spec.endpoint, ports: lastOfEach(ports, (port) => JSON.stringify(port)) };
  return {
    spec: { ...withoutLabelsFor(reopened, spec), endpoint },
    warnings: [...new Set(warnings)],
  };
}

// The next update from Docker's tools would apply an entry of the label, and so open the port after all.
function withoutLabelsFor(ports: readonly PortConfig[], spec: ServiceSpec): ServiceSpec {
  if (spec.annotations === null) return spec;
  const labels = withoutLabelledPorts(spec.annotations.labels, ({ first, last }) =>
    ports.some(({ publishedPort }) => first <= publishedPort && publishedPort <= last),
  );
  return { ...spec, annotations: { ...spec.annotations, labels } };
}

function isOnAllAddresses({ hostIp }: PortConfig): boolean {
  return hostIp === undefined || hostIp === "0.0.0.0" || hostIp === "::";
}

function unchanged(spec: ServiceSpec): AdjustedSpec {
  return { spec, warnings: [] };
}
