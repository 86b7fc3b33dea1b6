import { posix } from "node:path";
import { defaultApparmorProfile } from "../../api/syntax/privileges/privilege-labels.ts";
import type { ContainerSpec, MountSpec } from "../container-spec.ts";
import type { OciSeccomp, OciSpec } from "../oci/oci-types.ts";

/** With these, a container mounts file systems or manages AppArmor itself. */
const defeatedCapabilities = ["CAP_SYS_ADMIN", "CAP_MAC_ADMIN", "CAP_MAC_OVERRIDE"];

/**
 * The text of the default profile. It includes no file of the host, so it means the same everywhere. `hasAbi3` says
 * whether the parser has that feature set, which keeps later kernels from refusing what this text does not know of.
 */
export function defaultProfileText(hasAbi3: boolean): string {
  // The pattern also matches a label on which the kernel has stacked the profile of runc.
  const own = `**${defaultApparmorProfile}**`;
  return `${hasAbi3 ? "abi <abi/3.0>," : ""}
profile ${defaultApparmorProfile} flags=(attach_disconnected,mediate_deleted) {
  # Programs inherit this profile, so none of the host's attaches to them by their path.
  file,
  capability,
  network,
  unix,
  dbus,
  umount,

  # The daemon and runc may have any label. Monitors read other processes in a mounted /proc.
  signal (receive),
  signal (send) peer=${own},
  ptrace (read, readby, tracedby),
  ptrace (trace) peer=${own},

  # seccomp forbids this family too, but cannot see it in socketcall(2).
  audit deny network alg,
  audit deny mount,
  audit deny pivot_root,
  audit deny /proc/{acpi,bus,fs,irq,scsi,sys}/** w,
  audit deny /proc/{kcore,sysrq-trigger} rw,
  audit deny /sys/** w,
  audit deny /sys/{firmware,devices/virtual/powercap}/?** r,
}
`;
}

/** Pure: whether the container was given something that the default profile would take away again. */
export function isDefeatedByProfile(spec: ContainerSpec, { process, linux }: OciSpec): boolean {
  return (
    spec.privileged === true ||
    process.capabilities.bounding.some((name) => defeatedCapabilities.includes(name)) ||
    spec.hostNamespaces?.includes("pid") === true ||
    // Sandboxes of browsers and builders mount in user namespaces of their own, which needs no capability.
    (spec.hostOptions?.seccomp !== undefined && allowsMount(linux.seccomp)) ||
    !linux.readonlyPaths.includes("/proc/sys") ||
    !linux.maskedPaths.includes("/sys/firmware") ||
    spec.mounts.some(opensSystemPath)
  );
}

// A tmpfs or a volume does not count, because deployers and images may put one anywhere.
function opensSystemPath({ type, volume, target, readOnly }: MountSpec): boolean {
  const isOfHost = type === "bind" && volume === undefined;
  return isOfHost && !readOnly && /^\/(proc|sys)(\/|$)/.test(posix.normalize(target));
}

function allowsMount(filter: OciSeccomp | undefined): boolean {
  if (filter === undefined) return true;
  const rule = filter.syscalls.find(({ names }) => names.includes("mount"));
  return /ALLOW|LOG/.test(rule?.action ?? filter.defaultAction);
}
