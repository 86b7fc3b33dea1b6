import { byText } from "../../base/lists.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { invalid } from "../common-checks.ts";
import { nameOf } from "../object-name.ts";
import { usesHostNetwork } from "./host-network.ts";

/**
 * The container label that says whether a service's tasks may reach the cloud's metadata service. Only an administrator
 * may set it to "true".
 */
export const cloudMetadataLabel = "io.skep.cloud-metadata";

type Subject = Pick<Service, "spec" | "blocksMetadataByDefault">;

/** Whether the tasks of the service's spec are kept from the metadata service. */
export function blocksMetadata({ spec, blocksMetadataByDefault = false }: Subject): boolean {
  const label = labelOf(spec);
  return label === undefined ? blocksMetadataByDefault : label !== "true";
}

/**
 * The default that a write records. A service that was stored without one gets it when an update removes its label, so
 * that only the undoing of a failed update restores the access.
 */
export function metadataDefaultOf(
  spec: ServiceSpec | null,
  stored: Subject | undefined,
  isRollback = false,
): Pick<Service, "blocksMetadataByDefault"> {
  if (stored === undefined) return { blocksMetadataByDefault: true };
  const removesLabel = labelOf(stored.spec) !== undefined && labelOf(spec) === undefined;
  return removesLabel && !isRollback ? { blocksMetadataByDefault: true } : {};
}

/** The names of the services that reach the metadata service although no administrator has allowed it. */
export function servicesWithImplicitAccess(services: Iterable<Service>): string[] {
  return [...services]
    .filter((service) => !service.pendingDelete && !blocksMetadata(service))
    .filter(({ spec }) => labelOf(spec) === undefined && !usesHostNetwork(spec?.task))
    .map(nameOf)
    .sort(byText);
}

/** Whether an administrator has given the spec access to the metadata service. */
export function allowsMetadata(spec: ServiceSpec | null): boolean {
  return labelOf(spec) === "true";
}

export function hasMetadataLabel(spec: ServiceSpec | null): boolean {
  return labelOf(spec) !== undefined;
}

/** Gives `spec` the label that `source` has, or none if that has none. */
export function withMetadataLabelOf(source: ServiceSpec | null, spec: ServiceSpec): ServiceSpec {
  if (!spec.task?.container) return spec;
  const { [cloudMetadataLabel]: _replaced, ...others } = spec.task.container.labels;
  const value = labelOf(source);
  const labels = value === undefined ? others : { ...others, [cloudMetadataLabel]: value };
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, labels } } };
}

/** Omits the label if it closes the service, which needs no right. */
export function withoutClosingLabel(labels: Readonly<Record<string, string>>): typeof labels {
  const { [cloudMetadataLabel]: value, ...others } = labels;
  return value === "false" ? others : labels;
}

/** Throws INVALID_ARGUMENT for a malformed label, and for one that cannot be enforced. */
export function checkMetadataLabel(spec: ServiceSpec): void {
  const label = labelOf(spec);
  if (label === undefined || label === "true") return;
  const subject = `container label ${cloudMetadataLabel}`;
  if (label !== "false")
    throw invalid(subject, `it must be true or false, not ${JSON.stringify(label.slice(0, 200))}`);
  if (usesHostNetwork(spec.task))
    throw invalid(subject, "the host's network always reaches the metadata service");
}

function labelOf(spec: ServiceSpec | null): string | undefined {
  return spec?.task?.container?.labels[cloudMetadataLabel];
}
