import { composeServiceLabel, type Hook } from "../../api/syntax/compose-labels.ts";
import {
  renewalIn,
  renewalLabel,
  sharedFilesIn,
  sharedFilesLabels,
} from "../../api/syntax/managed-volume.ts";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { normalizeArchitecture } from "../../base/architectures.ts";
import { defined } from "../../base/defined.ts";
import type { ServiceDraft, UpContext } from "./draft.ts";

/** Access to the variables and files of the client's machine. */
export interface ClientInputs {
  readonly variables: Variables;
  /** The assignments of an env file; undefined if there is no such file. */
  readEnvFile(path: string): Readonly<Record<string, string>> | undefined;
  exists(path: string): boolean;
}

const defaultCpuPeriodUs = 100_000;
/** The kernel's minimum. */
const cpuSharesMin = 2;

/**
 * Translates the container-level keys that only Docker Compose supports into stack fields, or into labels (`setOption`)
 * if Docker's service spec has no field for them. `shouldApply` is false for a service that was deployed with `docker
 * stack deploy` semantics and keeps them; it also records the key as skipped.
 */
export function rewriteContainer(
  draft: ServiceDraft,
  context: UpContext,
  client: ClientInputs,
): void {
  const { fields, composeOnly } = draft;
  setLabels(draft, client);
  setResources(draft);
  setKernelLimits(draft);
  setDeviceLimits(draft, context);
  setNamespaces(draft);
  setHooks(draft, client.variables);
  setPlatform(draft, context);
  if (fields.tmpfs) fields.tmpfs = [...new Set(fields.tmpfs)];
  if (composeOnly.runtime === "nvidia") {
    if (!fields.deploy?.resources?.reservations?.devices && draft.shouldApply("runtime"))
      fields.gpus ??= "all";
  } else if ((composeOnly.runtime ?? "runc") !== "runc") {
    draft.refuse("runtime", "tasks run with the runtime of their node; remove the key");
  }
  if (fields.healthcheck?.disable) delete fields.healthcheck.test;
  const clearsEntrypoint = fields.entrypoint?.join(" ") === "";
  if (clearsEntrypoint && draft.shouldApply("entrypoint")) {
    delete fields.entrypoint;
    draft.setOption("entrypoint", "none");
  }
  if (
    composeOnly.scale !== undefined &&
    composeOnly.scale !== (fields.deploy?.replicas ?? 1) &&
    draft.shouldApply("scale")
  ) {
    if (fields.deploy?.replicas === undefined) draft.setDeploy({ replicas: composeOnly.scale });
    else draft.error("scale", "it differs from deploy.replicas; remove one");
  }
}

/**
 * Escapes `{{` in values meant for the application, such as "{{ .Title }}", so that Swarm does not expand them. Leaves
 * Swarm templates (.Service, .Node, .Task), escaped values and already deployed values unchanged.
 */
export function withLiteralBraces(
  environment: Readonly<Record<string, string | null>>,
  deployed: ServiceSpecJson | undefined,
): Record<string, string | null> {
  const swarmTemplate = /\{\{[^{}]*(?<!\w)\.(Service|Node|Task)\.[A-Z]/;
  const escapedBraces = /\{\{ *["`]\{\{/;
  const staysUnchanged = (name: string, value: string) =>
    swarmTemplate.test(value) ||
    escapedBraces.test(value) ||
    deployed?.TaskTemplate.ContainerSpec?.Env?.includes(`${name}=${value}`);
  return Object.fromEntries(
    Object.entries(environment).map(([name, value]) => [
      name,
      value?.includes("{{") && !staysUnchanged(name, value)
        ? value.replace(/\{{2,}/g, '{{"$&"}}')
        : value,
    ]),
  );
}

/** The text that the application gets for a value with the escapes of `withLiteralBraces`. */
export function unescapeBraces(value: string): string {
  return value.replaceAll(/\{\{"(\{{2,})"\}\}/g, "$1");
}

function setLabels(draft: ServiceDraft, { readEnvFile }: ClientInputs): void {
  const { fields, composeOnly } = draft;
  const labelFiles =
    composeOnly.label_file && draft.shouldApply("label_file") ? composeOnly.label_file : [];
  // The service's own labels take precedence, and then those of later files.
  for (const path of labelFiles.toReversed()) {
    const labels = readEnvFile(path);
    if (labels === undefined) draft.error("label_file", `there is no file ${path}`, "missing-file");
    fields.labels = { ...labels, ...fields.labels };
  }
  if (!draft.keepsStackSemantics)
    fields.labels = { [composeServiceLabel]: draft.name, ...fields.labels };
  // Carry over two labels of the deployed service that determine volume names: the token that each `deploy -V` renews,
  // and the list of writable project files that are shared with other services.
  const renewal = renewalIn(draft.deployedSpec?.TaskTemplate.ContainerSpec?.Labels);
  if (renewal) fields.labels = { ...fields.labels, [renewalLabel]: renewal };
  const sharedFiles = sharedFilesIn(draft.deployedSpec?.TaskTemplate.ContainerSpec?.Labels);
  if (sharedFiles.size > 0) fields.labels = { ...fields.labels, ...sharedFilesLabels(sharedFiles) };
}

function setResources(draft: ServiceDraft): void {
  const { composeOnly } = draft;
  const quota = positive(composeOnly.cpu_quota);
  const cpusFromQuota =
    quota === undefined
      ? undefined
      : (quota / (composeOnly.cpu_period || defaultCpuPeriodUs)).toFixed(5);
  const mappings = [
    ["cpus", "limits", "cpus", Number(composeOnly.cpus) > 0 ? composeOnly.cpus : undefined],
    ["cpu_quota", "limits", "cpus", cpusFromQuota],
    ["mem_limit", "limits", "memory", positive(composeOnly.mem_limit)?.toString()],
    ["pids_limit", "limits", "pids", positive(composeOnly.pids_limit)],
    [
      "mem_reservation",
      "reservations",
      "memory",
      positive(composeOnly.mem_reservation)?.toString(),
    ],
  ] as const;
  for (const [key, kind, name, value] of mappings) {
    if (value === undefined) continue;
    const resources = draft.fields.deploy?.resources;
    const amounts: Readonly<Record<string, unknown>> = resources?.[kind] ?? {};
    const isContradicted = Number(amounts[name] ?? value) !== Number(value);
    if (isContradicted) {
      draft.error(key, `it differs from deploy.resources.${kind}.${name}; remove one`);
    }
    draft.setDeploy({ resources: { ...resources, [kind]: { ...amounts, [name]: value } } });
  }
}

function setKernelLimits(draft: ServiceDraft): void {
  const { composeOnly } = draft;
  if (composeOnly.cpu_shares)
    draft.setOption("cpu_shares", Math.max(cpuSharesMin, composeOnly.cpu_shares));
  if (composeOnly.cpuset !== undefined) draft.setOption("cpuset", composeOnly.cpuset);
  if (composeOnly.mem_reservation) draft.setOption("mem_reservation", composeOnly.mem_reservation);
  if (composeOnly.memswap_limit && draft.shouldApply("memswap_limit"))
    draft.setOption("memswap_limit", composeOnly.memswap_limit);
  const { mem_swappiness: swappiness = -1 } = composeOnly;
  if (swappiness >= 0 && draft.shouldApply("mem_swappiness"))
    draft.setOption("mem_swappiness", swappiness);
}

function setDeviceLimits(draft: ServiceDraft, { nodes }: UpContext): void {
  const { blkio_config: io = {}, device_cgroup_rules: rules = [] } = draft.composeOnly;
  const rates = {
    ReadBps: io.device_read_bps,
    WriteBps: io.device_write_bps,
    ReadIOPS: io.device_read_iops,
    WriteIOPS: io.device_write_iops,
  };
  const throttles = Object.entries(rates).flatMap(([kind, devices = []]) =>
    devices.map(({ path, rate }) => ({ kind, path, rate })),
  );
  if (throttles.length > 0 && draft.shouldApply("blkio_config"))
    draft.setOption("blkio_config", JSON.stringify(throttles));
  if (rules.length === 0 || !draft.shouldApply("device_cgroup_rules")) return;
  draft.setOption("device_cgroup_rules", rules.join());
  const nodesDenyingDevices = nodes.filter(({ allowsDevices }) => !allowsDevices);
  // With `devices`, the task is scheduled on a node that allows them, if there is one.
  const runsOnAllowingNode = draft.fields.devices && nodesDenyingDevices.length < nodes.length;
  if (nodesDenyingDevices[0] && !runsOnAllowingNode)
    draft.warn(
      "device_cgroup_rules",
      `it has no effect on nodes without --allow-devices, such as ${nodesDenyingDevices[0].hostname}`,
    );
}

function setNamespaces(draft: ServiceDraft): void {
  const { fields, composeOnly } = draft;
  for (const key of ["ipc", "uts", "cgroup"] as const) {
    const mode = composeOnly[key] ?? "private";
    if (mode === "host") {
      if (draft.shouldApply(key)) draft.setOption(key, mode);
    } else if (mode !== "private" && mode !== "shareable") {
      draft.refuse(
        key,
        `a task has a namespace of its own or its host's, so it must be private or host, not "${mode}"`,
      );
    }
  }
  if (composeOnly.userns_mode === "host") {
    if (draft.shouldApply("userns_mode")) draft.setOption("userns_mode", "host");
  } else if (composeOnly.userns_mode !== undefined) {
    draft.warn(
      "userns_mode",
      `"${composeOnly.userns_mode}" is ignored, because the only mode is host`,
    );
  }
  if (
    composeOnly.domainname !== undefined &&
    composeOnly.uts !== "host" &&
    draft.shouldApply("domainname")
  ) {
    fields.sysctls = { "kernel.domainname": composeOnly.domainname, ...fields.sysctls };
  }
}

function setHooks(draft: ServiceDraft, variables: Variables): void {
  for (const key of ["post_start", "pre_stop"] as const) {
    const hooks = (draft.composeOnly[key] ?? []).map(
      ({ command = [], environment = {}, user = "", working_dir = "" }): Hook => {
        if (command.length === 0) draft.error(key, "each hook needs a command");
        const values = Object.entries(environment).map(([name, value]) => [
          name,
          value ?? variables(name),
        ]);
        const env = Object.entries(defined(Object.fromEntries(values))).map((pair) =>
          pair.join("="),
        );
        return { args: command, env, user, cwd: working_dir };
      },
    );
    if (hooks.length > 0) draft.setOption(key, JSON.stringify(hooks));
  }
}

function setPlatform(draft: ServiceDraft, { nodes }: UpContext): void {
  const { platform = "" } = draft.composeOnly;
  const partsOf = (text: string) => text.replace(/^linux(\/|$)/, "").split("/");
  const [requestedArch, variant] = partsOf(platform);
  if (!requestedArch) return;

  const requested = normalizeArchitecture(requestedArch);
  const matchingNodes = nodes.filter(
    ({ architecture }) => normalizeArchitecture(architecture) === requested,
  );
  const matchesAllNodes = matchingNodes.length === nodes.length;
  // The list is empty if the user may not list nodes.
  const areNodesKnown = nodes.length > 0;
  // The key would change nothing here, so do not report it as skipped.
  if (draft.keepsStackSemantics && matchesAllNodes) return;
  if (areNodesKnown && matchingNodes.length === 0) {
    draft.refuse(
      "platform",
      `no node is ${draft.composeOnly.platform}, and none emulates it; remove the key, or add such a node`,
    );
    return;
  }
  if (!draft.shouldApply("platform")) return;
  const placement = draft.fields.deploy?.placement;
  const constraints = [...(placement?.constraints ?? []), `node.platform.arch==${requested}`];
  draft.setDeploy({ placement: { ...placement, constraints } });

  const { build } = draft.fields;
  const [buildPlatform] = build?.platforms ?? [];
  if (buildPlatform === undefined) {
    // If all nodes match, leave the build unchanged, so that it can be shared with services that set no `platform`.
    const isImplied = areNodesKnown && matchesAllNodes && !variant;
    if (build && !isImplied) draft.fields.build = { ...build, platforms: [platform] };
    return;
  }
  const [buildArch] = partsOf(buildPlatform);
  if (buildArch && normalizeArchitecture(buildArch) !== requested)
    draft.error(
      "platform",
      `it differs from build.platforms, which has ${buildPlatform}; remove one`,
    );
}

// For Docker, 0 and -1 mean that there is no limit.
function positive(value: number | undefined): number | undefined {
  return value !== undefined && value > 0 ? value : undefined;
}
