import {
  type DeviceMapping,
  type GpuRequest,
  isCdiName,
  readDeviceMapping,
  readGpuRequest,
} from "../../../api/syntax/privileges/device-requests.ts";
import {
  labelItems,
  type PrivilegeKey,
  privilegeIn,
  privilegeKeys,
} from "../../../api/syntax/privileges/privilege-labels.ts";
import { readPositiveBytes } from "../../../base/size.ts";
import type { ContainerSpec } from "../../../gen/skep/ContainerSpec.ts";

/** The part of a container's spec that has privileges. */
export type PrivilegeSource = Pick<ContainerSpec, "labels" | "privileges"> | null | undefined;

/** What the labels of a container's spec ask for. */
export interface TaskPrivileges {
  readonly privileged: boolean;
  readonly devices: readonly DeviceMapping[];
  readonly cdiDevices: readonly string[];
  readonly gpus: GpuRequest | undefined;
  readonly hostPid: boolean;
  readonly shmBytes: number | undefined;
  /** A profile that must be loaded on the node. */
  readonly apparmorProfile: string | undefined;
  /** Whether the task is exempt from a daemon's `--no-new-privileges`. */
  readonly newPrivileges: boolean;
  /** Whether it is exempt from a daemon's `--seccomp-profile`. */
  readonly builtinSeccomp: boolean;
  /** Whether no paths in /proc and /sys are masked or read-only. */
  readonly openSystemPaths: boolean;
}

/** Reads the labels. It skips malformed values, which `checkPrivileges` refuses. */
export function privilegesOf(container: PrivilegeSource): TaskPrivileges {
  const label = (key: PrivilegeKey) => privilegeIn(key, container?.labels) ?? "";
  const devices = labelItems(label("devices"));
  const options = labelItems(label("security_opt"));
  return {
    privileged: label("privileged") === "true",
    devices: devices.flatMap((text) => readDeviceMapping(text) ?? []),
    cdiDevices: devices.filter(isCdiName),
    gpus: readGpuRequest(label("gpus")),
    hostPid: label("pid") === "host",
    shmBytes: readPositiveBytes(label("shm_size")),
    apparmorProfile: options
      .findLast((text) => text.startsWith("apparmor="))
      ?.slice("apparmor=".length),
    newPrivileges: options.includes("no-new-privileges=false"),
    builtinSeccomp: options.includes("seccomp=builtin"),
    openSystemPaths: options.includes("systempaths=unconfined"),
  };
}

/** The privilege keys that the spec sets. */
export function usedPrivilegeKeys(container: PrivilegeSource): PrivilegeKey[] {
  return privilegeKeys.filter(
    (key) =>
      privilegeIn(key, container?.labels) !== undefined ||
      (key === "security_opt" && Boolean(container?.privileges)),
  );
}

/** The keys that give the container access to the host or weaken its confinement. Only administrators may set them. */
export function adminPrivilegeKeys(container: PrivilegeSource): PrivilegeKey[] {
  const { seccompMode = "", apparmorMode = "" } = container?.privileges ?? {};
  const weakensConfinement =
    privilegeIn("security_opt", container?.labels) !== undefined ||
    [seccompMode, apparmorMode].some((mode) => mode !== "" && mode !== "default");
  return usedPrivilegeKeys(container).filter((key) =>
    key === "security_opt" ? weakensConfinement : key !== "shm_size",
  );
}
