import { chooseGpus, type GpuRequest } from "../../api/syntax/privileges/device-requests.ts";
import { defaultApparmorProfile } from "../../api/syntax/privileges/privilege-labels.ts";
import { defined } from "../../base/defined.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { NodeOffers } from "../../gen/skep/NodeOffers.ts";
import type { Privileges } from "../../gen/skep/Privileges.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { HostOptions } from "../../model/containers/host-options.ts";
import { offersOf, unmetRequirements } from "../../model/containers/privileges/requirements.ts";
import {
  privilegesOf,
  usedPrivilegeKeys,
} from "../../model/containers/privileges/task-privileges.ts";
import { parseSeccompProfile } from "../../model/containers/seccomp-profile.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";

/**
 * The device and security settings of a task's container. Rechecks the scheduler's decision, and throws
 * FAILED_PRECONDITION if this node lacks or forbids something.
 */
export function planPrivileges(task: Task, node: NodeDescription): Partial<ContainerSpec> {
  const container = task.spec?.container;
  if (usedPrivilegeKeys(container).length === 0) return {};
  const requested = privilegesOf(container);
  const [unmet] = unmetRequirements(requested, node);
  if (unmet !== undefined) {
    throw failedPrecondition(`${unmet.describeUnmet(requested)} on ${node.hostname}`);
  }
  const offers = offersOf(node);
  const fields = container?.privileges;
  // An empty list protects no paths, while undefined means the runtime's defaults.
  const protectedPaths = requested.openSystemPaths ? [] : undefined;
  const hostOptions: HostOptions = defined({
    seccomp: seccompOf(fields),
    apparmor: requested.apparmorProfile ?? apparmorOf(fields, offers),
    maskedPaths: protectedPaths,
    readonlyPaths: protectedPaths,
    hostUsers: requested.privileged || undefined,
    cdiDevices: requested.cdiDevices,
    gpus: reservedGpus(task, requested.gpus, offers) ?? requested.gpus,
  });
  return defined({
    privileged: requested.privileged,
    devices: requested.devices,
    hostNamespaces: requested.hostPid ? (["pid"] as const) : undefined,
    shmBytes: requested.shmBytes,
    // Both true and false override the daemon's default, and undefined keeps it.
    noNewPrivileges: requested.newPrivileges ? false : fields?.noNewPrivileges || undefined,
    hasBuiltinSeccomp: requested.builtinSeccomp,
    hostOptions,
  });
}

function seccompOf(fields: Privileges | null | undefined): HostOptions["seccomp"] {
  if (fields?.seccompMode === "unconfined") return "unconfined";
  if (fields?.seccompMode !== "custom") return undefined;
  return parseSeccompProfile(fields.seccompProfile.toString());
}

// The default of a host without AppArmor is no profile.
function apparmorOf(fields: Privileges | null | undefined, offers: NodeOffers): string | undefined {
  if (fields?.apparmorMode === "disabled") return "unconfined";
  const hasDefault = offers.apparmorProfiles.includes(defaultApparmorProfile);
  return fields?.apparmorMode === "default" && hasDefault ? defaultApparmorProfile : undefined;
}

// Tasks that ask for a number of GPUs share the first ones, unless they have reserved some as generic resources.
function reservedGpus(
  task: Task,
  request: GpuRequest | undefined,
  { devices }: NodeOffers,
): string[] | undefined {
  if (typeof request !== "number") return undefined;
  const ids = task.assignedGenericResources
    .flatMap(({ named }) => (named?.kind.toLowerCase().includes("gpu") ? [named.value] : []))
    .slice(0, request);
  return ids.length === request && chooseGpus(ids, devices) ? ids : undefined;
}
