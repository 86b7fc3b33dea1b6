import type { NodeOffers } from "../../gen/skep/NodeOffers.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { listDevices } from "../../runtime/devices/list-devices.ts";
import type { DaemonConfig } from "../config/config.ts";

// Further names are left out, because the leader refuses a description of more than 256 KiB.
const deviceBytesMax = 48 * 1024;
const profileBytesMax = 16 * 1024;

/** What this node allows the tasks of services, and has for them. */
export function nodeOffers(
  { allowsPrivileged, allowsDevices }: Pick<DaemonConfig, "allowsPrivileged" | "allowsDevices">,
  { cdi, apparmor, remap }: Pick<ContainerRuntime, "cdi" | "apparmor" | "remap">,
): NodeOffers {
  return {
    allowsPrivileged,
    allowsDevices,
    remapsUsers: remap !== undefined,
    devices: allowsDevices ? firstBytes([...cdi.names(), ...listDevices()], deviceBytesMax) : [],
    apparmorProfiles: firstBytes(apparmor.profiles(), profileBytesMax),
  };
}

function firstBytes(names: readonly string[], bytesMax: number): string[] {
  let bytes = 0;
  return names.filter((name) => {
    bytes += Buffer.byteLength(name) + 3;
    return bytes <= bytesMax;
  });
}
