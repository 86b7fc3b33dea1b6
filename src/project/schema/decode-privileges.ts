import { deviceRequestKeys } from "../../api/fields/compose-service-keys.ts";
import {
  deviceSyntax,
  gpuSyntax,
  gpuText,
  isCdiName,
  isDevice,
  readGpuRequest,
} from "../../api/syntax/privileges/device-requests.ts";
import { defined } from "../../base/defined.ts";
import {
  choice,
  type Decoded,
  decoder,
  flag,
  list,
  nonEmptyText,
  record,
  textOrNumber,
} from "../fields/decode.ts";
import { lenient } from "../fields/lenient.ts";
import { size } from "../fields/value-kinds.ts";
import { type Tree, textOf } from "../load/tree.ts";
import type { PrivilegeSettings } from "../values/privilege-settings.ts";
import { normalizeSecurityOption, securitySyntax } from "../values/security-options.ts";

const longDevice = record({
  source: nonEmptyText,
  target: nonEmptyText,
  permissions: nonEmptyText,
});

const device = decoder(
  `${deviceSyntax}; or a map with source, target and permissions`,
  (tree, path, problems) => {
    const longForm = tree.kind === "map" ? longDevice(tree, path, problems) : undefined;
    const { source, target, permissions } = longForm ?? {};
    const text = textOf(tree) ?? [source, target, permissions].filter(Boolean).join(":");
    if (isDevice(text)) return text;
    problems.error(tree.location, `${path} must be ${deviceSyntax}`);
    return undefined;
  },
);

const securityOption = decoder(securitySyntax, (tree, path, problems) => {
  const text = textOf(tree) ?? "";
  // "label=disable" is accepted as a no-op, because Skep applies no SELinux labels.
  if (normalizeSecurityOption(text) !== undefined || /^label[=:]disable$/.test(text)) return text;
  problems.error(tree.location, `${path} must be ${securitySyntax}`);
  return undefined;
});

const requestFields = record(
  {
    driver: choice("nvidia", "amd", "cdi"),
    count: textOrNumber,
    device_ids: list(textOrNumber),
    capabilities: list(nonEmptyText),
  },
  deviceRequestKeys,
);

type DeviceRequest = Decoded<typeof requestFields>;

const deviceRequest = decoder(requestFields.shape, (tree, path, problems) => {
  const request = requestFields(tree, path, problems);
  if (request === undefined) return undefined;
  const { driver, device_ids: ids = [], capabilities = [] } = request;
  const isValid =
    driver === "cdi"
      ? ids.length > 0 && ids.every(isCdiName)
      : !capabilities.includes("tpu") && readGpuRequest(gpusOf(request)) !== undefined;
  if (isValid) return request;
  problems.error(tree.location, `${path} must ask for GPUs, or for CDI devices by their names`);
  return undefined;
});

/** Decodes `deploy.resources.reservations.devices`. `lenient` skips an invalid list or item with a warning. */
export const deviceRequests = lenient(list(lenient(deviceRequest)));

const gpus = decoder<string | DeviceRequest[]>(deviceRequests.shape, (tree, path, problems) => {
  if (tree.kind === "list") return deviceRequests(tree, path, problems);
  const request = readGpuRequest(textOf(tree) ?? "");
  if (request === undefined) problems.error(tree.location, `${path} must be ${gpuSyntax}`);
  return request === undefined ? undefined : gpuText(request);
});

/** The decoders of the keys directly below a service. */
export const privilegeDecoders = {
  devices: lenient(list(lenient(device))),
  gpus: lenient(gpus),
  pid: lenient(choice("host")),
  privileged: lenient(flag),
  security_opt: lenient(list(lenient(securityOption, mayConfine)), mayConfine),
  shm_size: lenient(size.decode),
};

/** Collects a service's privilege settings. Devices and GPUs can be requested under several compose keys. */
export function settingsOfKeys(
  fields: Omit<PrivilegeSettings, "gpus"> & { readonly gpus?: Decoded<typeof gpus> },
  reserved: readonly DeviceRequest[] = [],
): PrivilegeSettings {
  const { privileged, pid, shm_size, security_opt } = fields;
  const requests = [...(typeof fields.gpus === "object" ? fields.gpus : []), ...reserved];
  const cdiDevices = requests.flatMap(({ driver, device_ids = [] }) =>
    driver === "cdi" ? device_ids : [],
  );
  const devices = [...(fields.devices ?? []), ...cdiDevices];
  const requested = mergeGpuRequests(requests.filter(({ driver }) => driver !== "cdi"));
  return defined({
    privileged,
    devices: devices.length === 0 ? undefined : devices,
    gpus: typeof fields.gpus === "string" ? fields.gpus : requested,
    pid,
    shm_size,
    security_opt,
  });
}

// Whether an invalid security option may be meant to confine the task. That excludes an empty one, those that lift a
// restriction, and those for SELinux and Windows, which Skep does not use.
function mayConfine(option: Tree): boolean {
  const harmless = /^$|unconfined$|^(label|credentialspec|unmask|writable-cgroups)\b/;
  return !harmless.test(textOf(option) ?? "other");
}

/** Returns the union of the requests. A count selects the node's first GPUs, so counts overlap and do not add up. */
function mergeGpuRequests(requests: readonly DeviceRequest[]): string | undefined {
  if (requests.length === 0) return undefined;
  const parsed = requests.map((request) => readGpuRequest(gpusOf(request)));
  if (parsed.includes("all")) return "all";
  const count = Math.max(0, ...parsed.filter((request) => typeof request === "number"));
  const ids = requests.flatMap(({ device_ids = [] }) => device_ids);
  if (ids.length === 0) return gpuText(count);
  const firstIds = Array.from({ length: count }, (_, index) => String(index));
  return gpuText([...firstIds.filter((id) => !ids.includes(id)), ...ids]);
}

function gpusOf({ count = "all", device_ids: ids = [] }: DeviceRequest): string {
  if (ids.length > 0) return gpuText(ids);
  return count === "-1" ? "all" : count;
}
