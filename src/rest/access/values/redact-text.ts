import { type Hook, optionLabels } from "../../../api/syntax/compose-labels.ts";
import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import type { Masks } from "../../../api/syntax/variables/mask.ts";
import { tryJson } from "../../../base/json-field.ts";
import { withoutForeignCause, withoutForeignText, withoutQuotations } from "./redact-message.ts";

const keys = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** Below these keys, every text is hidden unless its own key is listed as a keyword or a name. */
const closedKeys = keys(`
  ContainerSpec LogDriver Config ContainerConfig HostConfig Args Command Output Comment
`);
/** Maps whose keys and values users choose. */
const mapKeys = keys("Labels Options DriverOpts");
/** Keywords, addresses and references, which clients must be able to parse. */
const keywordKeys = keys(`
  Type Mode Propagation Consistency Isolation Runtime StopSignal Profile UID GID SecretID SecretName ConfigID ConfigName
  Nameservers Dns HostIp HostPort MacAddress NetworkMode IpcMode PidMode UTSMode UsernsMode CgroupnsMode
  CgroupPermissions CpusetCpus CpusetMems SecurityOpt DeviceCgroupRules Driver VolumeDriver Capabilities DeviceIDs
`);
/** The names of users, hosts and files. They are shown, with the known values masked. */
const nameKeys = keys(`
  Name Hostname Domainname User Groups GroupAdd Dir WorkingDir Target Subpath Binds VolumesFrom Links PathOnHost
  PathInContainer Hosts ExtraHosts Search DnsSearch DnsOptions Options CapabilityAdd CapabilityDrop CapAdd CapDrop
`);
/** Names that come from a spec wherever they stand. */
const specNameKeys = keys(`
  Image image image.old image.new from RepoTags RepoDigests Tags Source Destination Constraints Aliases DNSNames
  SpreadDescriptor DataDirectory HostPaths ConflictingFiles
`);
/** Labels and options that hold Skep's or Docker's own settings, and the attributes that a node gives its events. */
const settingKey = /^((skep|io\.skep|com\.docker)\.|encrypted$)/;
const eventKeys = keys("name exitCode signal execID container driver type destination propagation");
const hookLabels: readonly string[] = [optionLabels.post_start, optionLabels.pre_stop];
/** A text under such a key may come from the runtime or the kernel from its first word on. */
const errorKey = /(^|\.)(err|cause)$|error$/i;

/**
 * What a reader sees of a text, given the keys that lead to it. Any text that can hold a value is hidden whole, so that
 * it does not matter whether the value is known. `masks` hide the known values in the rest.
 */
export function redactText(
  text: string,
  path: readonly string[],
  masks: Masks | undefined,
): string {
  const [parent = "", key = ""] = [path.at(-2), path.at(-1)];
  const asName = () => masks?.data(text) ?? text;
  if (text === "") return text;
  const isEventLabel = path.at(-3) === "LocalActor" && !eventKeys.has(key);
  if (mapKeys.has(parent) || isEventLabel) {
    if (key === "com.docker.stack.image" || (isEventLabel && key === "image")) return asName();
    if (hookLabels.includes(key)) return redactHooks(text);
    return settingKey.test(key) ? text : hiddenValue;
  }
  // A network's `IPAM.Config` has only addresses.
  if (path.includes("IPAM")) return text;
  if (key === "Env") return withoutValue(text);
  if (key === "Data") return Buffer.from(hiddenValue).toString("base64");
  if (key === "Test" && /^(NONE|CMD|CMD-SHELL)$/.test(text)) return text;
  if (key === "CreatedBy") return `${/^[A-Z]{3,11} /.exec(text)?.[0] ?? ""}${hiddenValue}`;
  if (key === "Action" || key === "status")
    return text.replace(/^(exec_\w+: ).*/s, `$1${hiddenValue}`);
  const isClosed = path.some((step) => closedKeys.has(step));
  // The keys of `Sysctls`, `Tmpfs` and a container's log options are no fields.
  if (/^(Sysctls|Tmpfs)$/.test(parent) || path.at(-3) === "LogConfig") return hiddenValue;
  if (specNameKeys.has(key) || (isClosed && nameKeys.has(key))) return asName();
  if (isClosed) return keywordKeys.has(key) ? text : hiddenValue;
  if (key === "Log") return masks?.data(text) ?? hiddenValue;
  // The rest is IDs, keywords and object names, which have no spaces, and messages.
  if (!/\s/.test(text) && !/^Err(or)?$/.test(key)) return text;
  if (masks === undefined && key === "Error") return hiddenValue;
  const message = withoutQuotations(masks?.message(text) ?? text);
  if (key === "ChangeText") return message;
  return errorKey.test(key) ? withoutForeignText(message) : withoutForeignCause(message);
}

function withoutValue(variable: string): string {
  return variable.replace(/=.*/s, `=${hiddenValue}`);
}

function redactHooks(text: string): string {
  const hooks = tryJson(text);
  if (!Array.isArray(hooks)) return hiddenValue;
  const redact = (hook: Partial<Hook> | null): Hook => ({
    args: [hiddenValue],
    env: Array.isArray(hook?.env) ? hook.env.map((variable) => withoutValue(String(variable))) : [],
    user: "",
    cwd: "",
  });
  return JSON.stringify(hooks.map(redact));
}
