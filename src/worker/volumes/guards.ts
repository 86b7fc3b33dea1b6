import { because } from "../../api/syntax/reasons/kinds.ts";
import { policyLabel } from "../../api/syntax/volume-labels.ts";
import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import { checkBackupLabels } from "../../model/backups/backup-labels.ts";
import { checkPolicy, volumePolicyOf } from "../../model/mounts/volume-policy.ts";
import type { Volume } from "./volume.ts";

/** The uses that prevent a volume's removal. */
export interface VolumeUsage {
  readonly containerIds: readonly string[];
  /** The services for which this is the valid copy. */
  readonly services: readonly string[];
  /** Whether a transfer or a backup is reading it. */
  readonly isHeld: boolean;
  readonly isEmpty?: boolean;
  /** Whether `services` may be incomplete. */
  readonly mayBeNeeded?: boolean;
}

/** Throws FAILED_PRECONDITION unless the volume may be removed. */
export function checkRemoval(name: string, usage: VolumeUsage): void {
  const { containerIds, services, isHeld } = usage;
  if (usage.mayBeNeeded) {
    throw failedPrecondition(
      `remove ${name}: this node could not read which of its volumes services need; try again when it has reached the leader`,
    );
  }
  if (containerIds.length === 0 && services.length === 0 && !isHeld) return;
  let message = `remove ${name}: volume is in use`;
  if (containerIds.length > 0) message += ` - [${containerIds.join(", ")}]`;
  if (services.length > 0) {
    const serviceList = `${services.length === 1 ? "service" : "services"} ${services.join(", ")}`;
    message += `; it has the data of ${serviceList}: remove the service or its mount first, or set the data aside with "skep volume use ${name} NODE --empty"`;
  } else if (isHeld) message += "; it is being moved or backed up: try again later";
  const reason = because(usage.isEmpty ? "service-volume" : "service-data");
  throw new ClusterError("FAILED_PRECONDITION", message, services.length > 0 ? reason : {});
}

/** A standalone container that is about to be created or started with a named volume. */
export interface StandaloneUse {
  readonly containerId: string;
  readonly volume: Volume | undefined;
  /** A sealed volume is being moved or replaced, and accepts no new containers. */
  readonly isSealed: boolean;
  /** Whether the container has had a volume of this name before. */
  readonly isReturning: boolean;
}

/** Throws FAILED_PRECONDITION if the volume is being moved away, or if the container's earlier data is gone. */
export function checkStandaloneUse(name: string, use: StandaloneUse): void {
  const { containerId, volume } = use;
  const refuse = (reason: string) => failedPrecondition(`volume ${name}: ${reason}`);
  if (use.isSealed) {
    throw refuse(
      "no container may start with it, because it is being moved or replaced; see `skep volume ls --cluster`",
    );
  }
  // `notFor` lists the containers that used an earlier volume of this name.
  const isDataGone = volume === undefined || volume.notFor?.includes(containerId) === true;
  if (use.isReturning && isDataGone) {
    const remedy = volume === undefined ? `run \`skep volume create ${name}\`` : "create it again";
    throw refuse(
      `the data that this container had was moved away or deleted; move it back to this node, or to start the container without it, ${remedy}`,
    );
  }
}

/** Validates the policy of `volume create`. Throws INVALID_ARGUMENT; ALREADY_EXISTS if the volume has another one. */
export function checkNewPolicy(
  name: string,
  labels: Volume["labels"],
  existing: Volume | undefined,
): void {
  checkPolicy(name, labels);
  checkBackupLabels(name, labels);
  if (existing === undefined || !(policyLabel in labels)) return;
  if (volumePolicyOf(existing.labels) === volumePolicyOf(labels)) return;
  throw new ClusterError(
    "ALREADY_EXISTS",
    `create ${name}: the volume exists with ${policyLabel}=${volumePolicyOf(existing.labels)}, and its labels cannot change; set the label on the service's mount instead`,
  );
}
