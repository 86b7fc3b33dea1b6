import type { Mount } from "../../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { droppedConfinement } from "../../../model/containers/privileges/security-names.ts";
import {
  allowsMetadata,
  cloudMetadataLabel,
  hasMetadataLabel,
} from "../../../model/networks/cloud-metadata.ts";
import { specName } from "../../../model/object-name.ts";
import { type RequiredRight, requiresAdmin } from "../refusal.ts";

/**
 * The rights required to take away what only an administrator can put back, if the service would then run on other data
 * or with less confinement. Giving up a privilege requires none, but the cloud's instance role must be given up
 * explicitly, since a service that lacks it may start and fail only later.
 */
export function* rightsForDropping(
  before: ServiceSpec,
  after: ServiceSpec,
): Iterable<RequiredRight> {
  const [old, next] = [before.task?.container, after.task?.container];
  const toDrop = (setting: string) =>
    requiresAdmin(
      `take ${setting} away from ${specName(before)}; an administrator can deploy that`,
    );
  for (const mount of old?.mounts.filter(isAdminMount) ?? []) {
    const isKept = next?.mounts.some(
      (other) => other.target === mount.target && isAdminMount(other),
    );
    if (!isKept) yield toDrop(`the mount at ${mount.target}`);
  }
  for (const { name, isProfile } of droppedConfinement(old, next))
    if (isProfile) yield toDrop(`the ${name} profile`);
  if (allowsMetadata(before) && !hasMetadataLabel(after))
    yield requiresAdmin(
      `remove the container label ${cloudMetadataLabel} from ${specName(before)}; set it to "true" to keep the cloud's instance role, or to "false" to give it up`,
    );
}

function isAdminMount({ type, volume }: Mount): boolean {
  const hasDriver = (volume?.driver || "local") !== "local";
  return type === "BIND" || hasDriver || Object.keys(volume?.driverOptions ?? {}).length > 0;
}
