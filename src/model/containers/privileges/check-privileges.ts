import {
  deviceSyntax,
  gpuSyntax,
  isDevice,
  readGpuRequest,
} from "../../../api/syntax/privileges/device-requests.ts";
import {
  isLabelledOption,
  labelItems,
  type PrivilegeKey,
  privilegeIn,
  privilegeLabels,
} from "../../../api/syntax/privileges/privilege-labels.ts";
import { errorMessage } from "../../../base/errors.ts";
import { readPositiveBytes } from "../../../base/size.ts";
import { invalid } from "../../common-checks.ts";
import { parseSeccompProfile } from "../seccomp-profile.ts";
import { type PrivilegeSource, privilegesOf, usedPrivilegeKeys } from "./task-privileges.ts";

const itemsMax = 256;

const listOf = (isItem: (text: string) => boolean) => (text: string) =>
  text !== "" && labelItems(text).length <= itemsMax && labelItems(text).every(isItem);

/** For each key: a validator, and a description of the valid values. */
const syntax: Readonly<Record<PrivilegeKey, readonly [(text: string) => boolean, string]>> = {
  privileged: [(text) => text === "true", "true"],
  devices: [listOf(isDevice), `a list of up to ${itemsMax} devices, each ${deviceSyntax}`],
  gpus: [(text) => readGpuRequest(text) !== undefined, gpuSyntax],
  pid: [(text) => text === "host", "host"],
  shm_size: [(text) => readPositiveBytes(text) !== undefined, "a size such as 256m"],
  security_opt: [
    listOf(isLabelledOption),
    "a list of apparmor=PROFILE, no-new-privileges=false, seccomp=builtin and systempaths=unconfined",
  ],
};

/** Throws INVALID_ARGUMENT for a malformed or contradictory privilege. */
export function checkPrivileges(container: PrivilegeSource): void {
  for (const key of usedPrivilegeKeys(container)) {
    const fault = privilegeFault(container, key);
    if (fault !== undefined) throw invalid(key, fault);
  }
}

/** What is wrong with the value of a key, if anything. */
export function privilegeFault(container: PrivilegeSource, key: PrivilegeKey): string | undefined {
  const [isValid, expected] = syntax[key];
  const text = privilegeIn(key, container?.labels);
  if (text !== undefined && !isValid(text)) {
    const excerpt = JSON.stringify(text.slice(0, 200));
    return `the container label ${privilegeLabels[key]} must be ${expected}, not ${excerpt}`;
  }
  return key === "security_opt" ? securityFault(container) : undefined;
}

function securityFault(container: PrivilegeSource): string | undefined {
  if (!container?.privileges) return undefined;
  const { seccompMode, seccompProfile, apparmorMode, noNewPrivileges } = container.privileges;
  const { apparmorProfile, newPrivileges, builtinSeccomp } = privilegesOf(container);
  const isSetTwice =
    (apparmorMode !== "" && apparmorProfile !== undefined) ||
    (seccompMode !== "" && builtinSeccomp) ||
    (noNewPrivileges && newPrivileges);
  if (isSetTwice) {
    return `Privileges and the container label ${privilegeLabels.security_opt} set the same option: remove one`;
  }
  const hasProfile = seccompProfile.length > 0;
  if ((seccompMode === "custom") !== hasProfile) {
    return "give Privileges.Seccomp a Profile if its Mode is custom, and only then";
  }
  try {
    if (seccompMode === "custom") parseSeccompProfile(seccompProfile.toString());
    return undefined;
  } catch (error) {
    return `the seccomp profile cannot be used: ${errorMessage(error)}`;
  }
}
