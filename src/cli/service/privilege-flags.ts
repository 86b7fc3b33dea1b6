import {
  deviceSyntax,
  gpuSyntax,
  gpuText,
  isDevice,
  readDeviceMapping,
  readGpuRequest,
} from "../../api/syntax/privileges/device-requests.ts";
import type { ContainerSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";
import { changedList } from "../../project/values/lists.ts";
import { privilegeSettingsOf, setPrivileges } from "../../project/values/privilege-settings.ts";
import {
  normalizeSecurityOption,
  optionName,
  seccompFileOf,
  seccompOption,
  securitySyntax,
} from "../../project/values/security-options.ts";
import { invalid, parseBytes, parseChoice } from "../../project/values/values.ts";
import type { FlagRow, ListFlags } from "./list-flags.ts";

/** The parsed flags, with those of the lists `--device` and `--security-opt`. */
export interface PrivilegeFlags extends ListFlags {
  privileged?: boolean;
  gpus?: string;
  pid?: string;
  shmSize?: string;
}

export const privilegeFlags: readonly FlagRow[] = [
  ["--privileged", "give the containers all capabilities and devices, on nodes that allow it"],
  ["--gpus <gpus>", "GPUs of the node's CDI files: all, a number, device=ID,ID, or none"],
  ["--pid <word>", "PID namespace of the containers: host, or private (default)"],
  ["--shm-size <size>", "size of /dev/shm (default 64m)"],
];

/** Applies the flags of `service create` or `service update`. Throws INVALID_ARGUMENT for a wrong value. */
export function applyPrivilegeFlags(container: ContainerSpecJson, flags: PrivilegeFlags): void {
  const before = privilegeSettingsOf(container);
  const { privileged, gpus, pid, shmSize, deviceRm, securityOptRm } = flags;
  const devices = parseAddedItems(
    "--device",
    flags.device,
    flags.deviceAdd,
    deviceOf,
    deviceSyntax,
  );
  const { securityOpt, securityOptAdd } = flags;
  const options = parseAddedItems(
    "--security-opt",
    securityOpt,
    securityOptAdd,
    normalizeSecurityOption,
    securitySyntax,
  );
  // Undefined leaves a setting unchanged, and "" resets it.
  setPrivileges(
    container,
    defined({
      privileged,
      devices: (devices ?? deviceRm) && changedList(before.devices, devices, deviceRm, deviceKey),
      gpus: gpus === undefined ? undefined : gpusOf(gpus),
      pid: pid === undefined ? undefined : pidOf(pid),
      shm_size: shmSize === undefined ? undefined : String(parseBytes("--shm-size", shmSize)),
      security_opt:
        (options ?? securityOptRm) &&
        changedList(before.security_opt, options, securityOptRm, optionName),
    }),
  );
}

/**
 * Throws FAILED_PRECONDITION if the flags add a privilege and the daemon is dockerd, which would store the label and
 * silently ignore it.
 */
export async function checkDaemonHasFlags(client: ApiClient, flags: PrivilegeFlags): Promise<void> {
  const { privileged, gpus, pid, shmSize, device, deviceAdd, securityOpt, securityOptAdd } = flags;
  const values = [privileged, gpus, pid, shmSize, device, deviceAdd, securityOpt, securityOptAdd];
  if (!values.some(Boolean)) return;
  await requireSkepd(client, "the devices, privileges and security options of a service");
}

/** What `--device-rm` names: the path in the container, or the CDI name. */
export function deviceKey(text: string): string {
  return readDeviceMapping(text)?.path ?? text;
}

/** Replaces seccomp file paths in the options with the files' content. Throws INVALID_ARGUMENT. */
export async function withSeccompFiles(
  flag: string,
  options: readonly string[] | undefined,
): Promise<string[] | undefined> {
  const read = async (option: string): Promise<string> => {
    const path = seccompFileOf(option);
    if (path === undefined) return option;
    const content = await readFlagFile(flag, path);
    try {
      return seccompOption(content);
    } catch {
      throw invalid(flag, option, "a file with a seccomp profile in JSON");
    }
  };
  return options && (await Promise.all(options.map(read)));
}

function parseAddedItems(
  flag: string,
  atCreate: readonly string[] | undefined,
  atUpdate: readonly string[] | undefined,
  read: (text: string) => string | undefined,
  syntax: string,
): string[] | undefined {
  return (atCreate ?? atUpdate)?.map((text) => {
    const item = read(text);
    if (item === undefined) throw invalid(atCreate ? flag : `${flag}-add`, text, syntax);
    return item;
  });
}

function deviceOf(text: string): string | undefined {
  return isDevice(text) ? text : undefined;
}

function pidOf(text: string): string {
  return parseChoice("--pid", text, ["host", "private"]) === "host" ? "host" : "";
}

function gpusOf(text: string): string {
  if (text === "none") return "";
  // Docker's syntax puts device lists in quotes.
  const request = readGpuRequest(text.replace(/^"(.*)"$/, "$1"));
  if (request === undefined) throw invalid("--gpus", text, gpuSyntax);
  return gpuText(request);
}
