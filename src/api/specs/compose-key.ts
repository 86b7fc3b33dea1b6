import { autoscaleLabel } from "../syntax/autoscale/policy.ts";
import { canaryLabel } from "../syntax/canary-share.ts";
import { optionLabels } from "../syntax/compose-labels.ts";
import { privilegeLabels } from "../syntax/privileges/privilege-labels.ts";
import { routesLabel, serviceLabels } from "../syntax/service-labels.ts";

/** The compose keys of an object's fields. An entry with a table has nested fields, and "" adds nothing to the key. */
interface Keys {
  readonly [field: string]: string | readonly [key: string, fields: Keys];
}

const fileKeys: Keys = { File: ["", { Name: "target" }] };

const mountKeys: Keys = {
  BindOptions: [
    "bind",
    {
      CreateMountpoint: "create_host_path",
      NonRecursive: "recursive=disabled",
      ReadOnlyNonRecursive: "recursive=writable",
      ReadOnlyForceRecursive: "recursive=readonly",
    },
  ],
  VolumeOptions: [
    "volume",
    { NoCopy: "nocopy", DriverConfig: ["", { Name: "driver", Options: "driver_opts" }] },
  ],
  TmpfsOptions: ["tmpfs", { SizeBytes: "size" }],
};

const containerKeys: Keys = {
  Command: "entrypoint",
  Args: "command",
  Env: "environment",
  Dir: "working_dir",
  Groups: "group_add",
  OpenStdin: "stdin_open",
  Hosts: "extra_hosts",
  CapabilityAdd: "cap_add",
  CapabilityDrop: "cap_drop",
  DNSConfig: ["", { Nameservers: "dns", Search: "dns_search", Options: "dns_opt" }],
  Privileges: [
    "security_opt",
    { AppArmor: ["apparmor", { Mode: "" }], NoNewPrivileges: "no-new-privileges" },
  ],
  Mounts: ["volumes", mountKeys],
  Secrets: ["secrets", { ...fileKeys, SecretName: "source", SecretID: "content" }],
  Configs: ["configs", { ...fileKeys, ConfigName: "source", ConfigID: "content" }],
};

const resourceKeys: Keys = { NanoCPUs: "cpus", MemoryBytes: "memory" };

const taskKeys: Keys = {
  ContainerSpec: ["", containerKeys],
  Resources: [
    "",
    {
      Limits: ["deploy.resources.limits", resourceKeys],
      Reservations: ["deploy.resources.reservations", resourceKeys],
      SwapBytes: "memswap_limit",
      MemorySwappiness: "mem_swappiness",
    },
  ],
  RestartPolicy: "deploy.restart_policy",
  Placement: ["deploy.placement", { MaxReplicas: "max_replicas_per_node" }],
  LogDriver: ["logging", { Name: "driver" }],
};

/** A field that is not listed has its own name in snake case. */
const serviceKeys: Keys = {
  Labels: "deploy.labels",
  TaskTemplate: ["", taskKeys],
  Mode: [
    "deploy",
    {
      Replicated: "",
      ReplicatedJob: ["", { TotalCompletions: "replicas" }],
      Global: "mode",
      GlobalJob: "mode",
    },
  ],
  UpdateConfig: "deploy.update_config",
  RollbackConfig: "deploy.rollback_config",
  EndpointSpec: [
    "",
    {
      Mode: "deploy.endpoint_mode",
      Ports: ["ports", { TargetPort: "target", PublishedPort: "published", PublishMode: "mode" }],
    },
  ],
};

/** Settings for which Docker's spec has no field, and which are therefore stored as labels. */
const keysOfLabels = new Map([
  [`deploy.labels.${routesLabel}`, "routes"],
  [`deploy.labels.${autoscaleLabel}`, "deploy.x-autoscale"],
  [`deploy.labels.${canaryLabel}`, "deploy.update_config.x-canary"],
  [`deploy.labels.${serviceLabels.updateProbe}`, "deploy.update_config.x-probe"],
  [`deploy.labels.${serviceLabels.stopDelay}`, "stop_delay"],
  [`deploy.labels.${serviceLabels.stopDrainPeriod}`, "stop_drain_period"],
  ...Object.entries({ ...optionLabels, ...privilegeLabels }).map(
    ([key, label]) => [`labels.${label}`, key] as const,
  ),
]);

/** Compose has lists for these. Elsewhere, the key in brackets is a key of a map. */
const listFields = ["Mounts", "Ports", "Secrets", "Configs"];
/** After these fields, the rest of the path is one key, which may contain any character. */
const mapFields = ["Env", "Labels", "Options", "Sysctls", "DriverOpts"];

/**
 * The key of a compose file for a path of `flattenSpec`: "environment.MODE" for "TaskTemplate.ContainerSpec.Env[MODE]".
 * Paths are what is stored and sent, and keys are what people read.
 */
export function composeKeyOf(field: string): string {
  if (field === "Mode") return "deploy.mode";
  const key = keyOf(field, serviceKeys).replace(/^\./, "");
  return keysOfLabels.get(key) ?? key;
}

/** Replaces the paths of a service's fields in a message by their compose keys. Quoted input stays as it is. */
export function withComposeKeys(message: string): string {
  return message.replace(
    /"[^"]*"|\b(?:Spec\.)?((?:TaskTemplate|UpdateConfig|RollbackConfig|EndpointSpec)(?:\.\w+|\[\d+\])+)/g,
    (text, field?: string) => (field && composeKeyOf(field)) || text,
  );
}

/** The path of the list item that a field belongs to, such as a mount or a network. Undefined for other fields. */
export function itemOf(field: string): string | undefined {
  return /^[\w.]+\.(Mounts|Ports|Secrets|Configs|Networks|Ulimits)\[.*?\](?=$|\.[A-Z])/s.exec(
    field,
  )?.[0];
}

/**
 * Whether a field tells people nothing that other fields do not: it repeats the key of its list item, or is a label that
 * every stack deploy sets.
 */
export function isRedundant(field: string): boolean {
  const item = itemOf(field) ?? "";
  const rest = field.slice(item.length);
  if (/^[\w.]*Labels\[com\.docker\.stack\.(image|namespace)\]$/.test(rest)) return true;
  if (item.startsWith("EndpointSpec.Ports"))
    return /^\.(HostIP|PublishedPort|TargetPort|Protocol)$/.test(rest);
  return item !== "" && /^\.(Target|Name|File\.Name)$/.test(rest);
}

/** The id of the network in a path, if it has one. */
export function networkIdOf(field: string): string | undefined {
  return /^TaskTemplate\.Networks\[([0-9a-z]{25})\]/.exec(field)?.[1];
}

/** Replaces the id of a network in a path by its name, if `names` has it. */
export function withNetworkName(field: string, names: Readonly<Record<string, string>>): string {
  const id = networkIdOf(field);
  return id === undefined ? field : field.replace(id, () => names[id] ?? id);
}

/** The compose keys of changed fields, for a summary. Each list item is named once, without its fields. */
export function summaryKeysOf(fields: readonly string[]): string[] {
  const telling = fields.filter((field) => !isRedundant(field));
  const named = telling.length > 0 ? telling : fields;
  return [...new Set(named.map((field) => composeKeyOf(itemOf(field) ?? field)))];
}

/** "max_attempts" for "MaxAttempts". */
export function snakeCase(name: string): string {
  return name.replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g, "_").toLowerCase();
}

function keyOf(path: string, keys: Keys): string {
  const [, name, tail = ""] = /^(\w+)(.*)$/s.exec(path) ?? [];
  if (name === undefined) return path;
  const entry = Object.hasOwn(keys, name) ? keys[name] : undefined;
  const [key, nested = {}] = typeof entry === "object" ? entry : [entry ?? snakeCase(name)];
  const head = key && `.${key}`;
  if (mapFields.includes(name) && tail.startsWith("[")) return `${head}.${tail.slice(1, -1)}`;
  const [, item, rest = ""] = /^(?:\[(.*?)\](?=$|\.[A-Z]))?\.?(.*)$/s.exec(tail) ?? [];
  if (item === undefined) return head + keyOf(rest, nested);
  return head + (listFields.includes(name) ? `[${item}]` : `.${item}`) + keyOf(rest, nested);
}
