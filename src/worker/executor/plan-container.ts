import { hasNoNetwork } from "../../api/syntax/compose-labels.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { must } from "../../base/assert.ts";
import { invalidArgument } from "../../base/errors.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { ContainerSpec as TaskContainerSpec } from "../../gen/skep/ContainerSpec.ts";
import type { GenericResource } from "../../gen/skep/GenericResource.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { stopGracePeriodMs } from "../../model/defaults.ts";
import type { ImageConfig } from "../../model/images/image-config.ts";
import { defaultHostnameOf } from "../../model/managed/hostnames.ts";
import { usesHostNetwork } from "../../model/networks/host-network.ts";
import {
  fillVariable,
  type PlaceholderContext,
  placeholderFiller,
  templateLimits,
} from "../../model/placeholder.ts";
import { placeholderContext } from "../../model/placeholder-context.ts";
import { containerIdOf, taskName } from "../../model/task-name.ts";
import { optionOf } from "../../model/task-options.ts";
import type { ContainerSpec, MountSpec } from "../../runtime/container-spec.ts";
import { type HostNames, hostsFile, resolvConfFile } from "./name-files.ts";
import { planFiles } from "./plan-files.ts";
import { withOptions } from "./plan-options.ts";
import { planPrivileges } from "./plan-privileges.ts";

export interface PlanContainerInput {
  readonly task: Task;
  readonly nodeId: string;
  readonly node: NodeDescription;
  readonly image: ImageConfig;
  readonly layerPaths: readonly string[];
  /** Undefined for a task that uses the host's network, or none. */
  readonly networkNamespacePath: string | undefined;
  /** The prepared mounts of the task (see `taskMounts`). */
  readonly mounts: readonly MountSpec[];
  readonly secrets: ReadonlyMap<string, Secret>;
  readonly configs: ReadonlyMap<string, Config>;
  /** Whether the leader has sent all secrets and configs. */
  readonly isComplete: boolean;
  readonly host: HostNames;
}

/**
 * Plans the container of a task. Throws INVALID_ARGUMENT when the task's spec is wrong, and the errors of
 * `planFiles` and `planPrivileges`.
 */
export function planContainer(input: PlanContainerInput): ContainerSpec {
  const { task, image } = input;
  const spec = must(task.spec?.container, "container of a task");
  const context = placeholderContext(task, input.nodeId, input.node);
  const id = containerIdOf(task.id);
  const logDriver = task.spec?.logDriver ?? task.logDriver;
  const sharesHostname = usesHostNetwork(task.spec) || optionOf(task.spec, "uts") === "host";
  const defaultHostname = sharesHostname ? input.node.hostname : defaultHostnameOf(task);
  const fillName = placeholderFiller(context, templateLimits.names);
  const hostname = spec.hostname === "" ? defaultHostname : fillName(spec.hostname);
  const env = [
    ...environmentOf(spec, image, hostname, context),
    ...resourceVariables(task.assignedGenericResources),
  ];
  const secretFiles = planFiles({ ...input, spec, context, env });
  const { secretEnv = {} } = secretFiles;
  const isSetBySecret = (text: string) =>
    Object.hasOwn(secretEnv, text.slice(0, text.indexOf("=")));
  const dropsEntrypoint = optionOf(task.spec, "entrypoint") === "none";
  return withOptions(task, input.node, {
    id,
    name: taskName(task),
    layerPaths: input.layerPaths,
    args: commandOf(spec, dropsEntrypoint ? { ...image, entrypoint: [] } : image),
    env: env.filter((text) => !isSetBySecret(text)),
    // The container of an attached `service run` only idles. Its command is started with exec.
    ...(task.spec?.oneOff && !task.spec.oneOff.isDetached && { isIdle: true }),
    cwd: spec.dir || image.workingDir || "/",
    user: spec.user || image.user,
    groups: spec.groups,
    hostname,
    tty: spec.tty,
    openStdin: spec.openStdin,
    readOnly: spec.readOnly,
    init: spec.init === "true",
    mounts: input.mounts,
    ...secretFiles,
    resources: limitsOf(task),
    capabilities: { add: spec.capabilityAdd, drop: spec.capabilityDrop },
    ...planPrivileges(task, input.node),
    sysctls: spec.sysctls,
    ulimits: spec.ulimits,
    ...(spec.oomScoreAdj === 0 ? {} : { oomScoreAdj: spec.oomScoreAdj }),
    ...(input.networkNamespacePath === undefined
      ? { hostNetwork: !hasNoNetwork(spec.labels) }
      : { networkNamespacePath: input.networkNamespacePath }),
    etcFiles: {
      hosts: hostsFile(task, hostname, input.host),
      resolvConf: resolvConfFile(task, input.host),
      hostname: `${hostname}\n`,
    },
    labels: labelsOf(task, spec, input.nodeId),
    stopSignal: spec.stopSignal || image.stopSignal || "SIGTERM",
    stopGraceMs: stopGracePeriodMs(task.spec),
    log: { driver: logDriver?.name ?? "", options: logDriver?.options ?? {}, image: spec.image },
  });
}

/**
 * The mounts in a task's spec with their placeholders filled in. Throws INVALID_ARGUMENT for a wrong placeholder.
 */
export function taskMounts(task: Task, nodeId: string, node: NodeDescription): Mount[] {
  const context = placeholderContext(task, nodeId, node);
  const fill = placeholderFiller(context, templateLimits.names);
  const fillValues = (texts: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, fill(text)]));
  return (task.spec?.container?.mounts ?? []).map((mount) => ({
    ...mount,
    source: fill(mount.source),
    target: fill(mount.target),
    volume: mount.volume && {
      ...mount.volume,
      labels: fillValues(mount.volume.labels),
      driverOptions: fillValues(mount.volume.driverOptions),
    },
  }));
}

function commandOf(spec: TaskContainerSpec, image: ImageConfig): string[] {
  // As in Docker, the image's command is not used with another entrypoint.
  const hasEntrypoint = spec.command.length > 0;
  const entrypoint = hasEntrypoint ? spec.command : image.entrypoint;
  const args = spec.args.length > 0 || hasEntrypoint ? spec.args : image.cmd;
  const command = [...entrypoint, ...args];
  if (command.length === 0) {
    throw invalidArgument(`image ${spec.image} has no command; set one in the service`);
  }
  return command;
}

function environmentOf(
  spec: TaskContainerSpec,
  image: ImageConfig,
  hostname: string,
  context: PlaceholderContext,
): string[] {
  const variables = new Map<string, string>([
    ["PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
    ["HOSTNAME", hostname],
    ...(spec.tty ? ([["TERM", "xterm"]] as const) : []),
  ]);
  const fill = placeholderFiller(context, templateLimits.variables);
  const taskVariables = spec.env.map((text) => fillVariable(text, fill));
  for (const text of [...image.env, ...taskVariables]) {
    const index = text.indexOf("=");
    if (index > 0) variables.set(text.slice(0, index), text.slice(index + 1));
    else variables.delete(text); // a name without a value unsets the variable
  }
  return [...variables].map(([name, value]) => `${name}=${value}`);
}

// Swarm's variables for the generic resources of a task, such as DOCKER_RESOURCE_GPU=UUID-1,UUID-2.
function resourceVariables(assigned: readonly GenericResource[]): string[] {
  const byKind = new Map<string, (string | number)[]>();
  for (const { named, discrete } of assigned) {
    const resource = named ?? discrete;
    if (resource) byKind.set(resource.kind, [...(byKind.get(resource.kind) ?? []), resource.value]);
  }
  return [...byKind].map(
    ([kind, values]) => `DOCKER_RESOURCE_${kind.toUpperCase()}=${values.join(",")}`,
  );
}

function limitsOf(task: Task): ContainerSpec["resources"] {
  const limits = task.spec?.resources?.limits;
  return {
    ...(limits && limits.memoryBytes > 0 ? { memoryBytes: limits.memoryBytes } : {}),
    ...(limits && limits.nanoCpus > 0 ? { nanoCpus: limits.nanoCpus } : {}),
    ...(limits && limits.pids > 0 ? { pids: limits.pids } : {}),
  };
}

function labelsOf(task: Task, spec: TaskContainerSpec, nodeId: string): Record<string, string> {
  // The label decides who sees the container. `service create` does not copy it from the service.
  const stack = task.serviceAnnotations?.labels[stackLabel];
  return {
    ...(stack && { [stackLabel]: stack }),
    ...spec.labels,
    "com.docker.swarm.node.id": nodeId,
    "com.docker.swarm.service.id": task.serviceId,
    "com.docker.swarm.service.name": task.serviceAnnotations?.name ?? "",
    "com.docker.swarm.task": "",
    "com.docker.swarm.task.id": task.id,
    "com.docker.swarm.task.name": taskName(task),
  };
}
