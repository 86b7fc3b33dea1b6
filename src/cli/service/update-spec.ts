import { variableOf } from "../../api/syntax/secret-variable.ts";
import type { ContainerSpecJson, ServiceSpecJson, TaskSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { isSamePublishedPort, withAddedPorts } from "../../operations/services/bound-ports.ts";
import { setReplicas } from "../../operations/services/set-replicas.ts";
import { withKeepSource } from "../../project/values/keep-source.ts";
import { changedLabels, changedOptional } from "../../project/values/lists.ts";
import { parsePortRequests } from "../../project/values/ports.ts";
import { withUpdatedRoutes } from "../../project/values/route-flags.ts";
import { withSkepLabels } from "../../project/values/skep-labels.ts";
import { parseChoice, parseCommandLine, parseCount } from "../../project/values/values.ts";
import {
  parseGenericResource,
  parseHost,
  parseMount,
  parseNetwork,
  parsePreference,
  parseUlimit,
  preferenceText,
  resourceKind,
} from "../input/items.ts";
import { applyContainerFlags } from "./container-flags.ts";
import { type FileReferences, noFiles } from "./file-references.ts";
import type { ServiceFlags } from "./flags.ts";
import { setMaxConcurrent } from "./mode.ts";
import { checkRemovals, hostNameOf, isRemovedPort } from "./removals.ts";
import { applySwapFlags } from "./swap-flags.ts";
import { applyTaskFlags, applyUpdateFlags } from "./task-flags.ts";

/** The service's spec with the changes of `service update`. The flags must have passed `resolveRemovals`. */
export function updatedSpec(
  before: ServiceSpecJson,
  flags: ServiceFlags,
  added: FileReferences = noFiles,
): ServiceSpecJson {
  checkRemovals(flags);
  const spec = structuredClone(before);
  const task = spec.TaskTemplate;
  task.ContainerSpec ??= {};
  const container = task.ContainerSpec;
  if (flags.image !== undefined) container.Image = flags.image;
  if (flags.args !== undefined) container.Args = parseCommandLine("--args", flags.args);
  if (flags.maxConcurrent !== undefined) {
    setMaxConcurrent(spec, parseCount("--max-concurrent", flags.maxConcurrent));
  }
  if (flags.force === true) task.ForceUpdate += 1;
  applyContainerFlags(container, flags);
  changeContainerLists(container, flags, added);
  applyTaskFlags(task, flags);
  applySwapFlags(task, flags, before.TaskTemplate);
  changeTaskLists(task, flags);
  spec.Labels = withSkepLabels(
    changedLabels(spec.Labels, "label", flags.labelAdd, flags.labelRm),
    flags,
  );
  spec.Labels = withUpdatedRoutes(spec.Labels, flags.routeAdd, flags.routeRm);
  if (flags.replicas !== undefined) setReplicas(spec, parseCount("--replicas", flags.replicas));
  changeEndpoint(spec, flags);
  applyUpdateFlags(spec, flags);
  return spec;
}

function changeEndpoint(spec: ServiceSpecJson, flags: ServiceFlags): void {
  const before = spec.EndpointSpec?.Ports ?? [];
  const removed = before.filter((port) => isRemovedPort(port, flags.publishRm ?? []));
  const added = (flags.publishAdd ?? []).flatMap((text) =>
    parsePortRequests(text, "--publish-add"),
  );
  const remaining = before.filter((port) => !removed.includes(port));
  // A port may remain on another address.
  const gone = removed.filter(
    (port) => !remaining.some((other) => isSamePublishedPort(port, other)),
  );
  // A label lists the ports with source=keep, which preserve the client's address.
  spec.Labels = withKeepSource(spec.Labels ?? {}, added, gone);
  const ports = withAddedPorts(
    remaining,
    added.map(({ port }) => port),
  );
  spec.EndpointSpec = { ...spec.EndpointSpec, Ports: ports };
  if (flags.endpointMode !== undefined) {
    spec.EndpointSpec.Mode = parseChoice("--endpoint-mode", flags.endpointMode, ["vip", "dnsrr"]);
  }
}

function changeContainerLists(
  container: ContainerSpecJson,
  flags: ServiceFlags,
  added: FileReferences,
): void {
  const { Env, Groups, Mounts, Hosts, Ulimits, Secrets, Configs, Labels, Sysctls } = container;
  const mounts = flags.mountAdd?.map((text) => parseMount(text, "--mount-add"));
  const hosts = flags.hostAdd?.map((text) => parseHost(text, "--host-add"));
  const ulimits = flags.ulimitAdd?.map((text) => parseUlimit(text, "--ulimit-add"));
  const remainingSecrets = Secrets?.filter(
    ({ SecretName }) => !flags.secretRm?.includes(SecretName),
  );
  const lists: ContainerSpecJson = defined({
    Env: changedOptional(Env, flags.envAdd, flags.envRm, (text) => text.split("=")[0]),
    Groups: changedOptional(Groups, flags.groupAdd, flags.groupRm, String),
    Mounts: changedOptional(Mounts, mounts, flags.mountRm, ({ Target }) => Target),
    Hosts: changedOptional(Hosts, hosts, flags.hostRm?.map(hostNameOf), hostName),
    Ulimits: changedOptional(Ulimits, ulimits, flags.ulimitRm, ({ Name }) => Name),
    // An added file replaces the reference to the same secret. An added variable replaces the same variable.
    Secrets: changedOptional(remainingSecrets, added.secrets, [], ({ File, SecretName }) =>
      variableOf(File?.Name) === undefined ? SecretName : File?.Name,
    ),
    Configs: changedOptional(Configs, added.configs, flags.configRm, (ref) => ref.ConfigName),
  });
  Object.assign(container, lists);
  if (flags.containerLabelAdd !== undefined || flags.containerLabelRm !== undefined) {
    const { containerLabelAdd: add, containerLabelRm: remove } = flags;
    container.Labels = changedLabels(Labels, "container-label", add, remove);
  }
  if (flags.sysctlAdd !== undefined || flags.sysctlRm !== undefined) {
    container.Sysctls = changedLabels(Sysctls, "sysctl", flags.sysctlAdd, flags.sysctlRm);
  }
  changeDns(container, flags);
}

function changeDns(container: ContainerSpecJson, flags: ServiceFlags): void {
  const before = container.DNSConfig;
  const lists = defined({
    Nameservers: changedOptional(before?.Nameservers, flags.dnsAdd, flags.dnsRm, String),
    Options: changedOptional(before?.Options, flags.dnsOptionAdd, flags.dnsOptionRm, String),
    Search: changedOptional(before?.Search, flags.dnsSearchAdd, flags.dnsSearchRm, String),
  });
  if (Object.keys(lists).length > 0) container.DNSConfig = lists;
}

// The name in a line "ip name".
function hostName(line: string): string | undefined {
  return line.split(" ")[1];
}

function changeTaskLists(task: TaskSpecJson, flags: ServiceFlags): void {
  const { Constraints, Preferences } = task.Placement ?? {};
  const spreads = flags.placementPrefAdd?.map((text) =>
    parsePreference(text, "--placement-pref-add"),
  );
  const placement = defined({
    Constraints: changedOptional(Constraints, flags.constraintAdd, flags.constraintRm, String),
    Preferences: changedOptional(Preferences, spreads, flags.placementPrefRm, preferenceText),
  });
  if (Object.keys(placement).length > 0) task.Placement = { ...task.Placement, ...placement };
  const networks = changedOptional(
    task.Networks,
    flags.networkAdd?.map((text) => parseNetwork(text, "--network-add")),
    flags.networkRm,
    ({ Target }) => Target,
  );
  if (networks !== undefined) task.Networks = networks;
  const generic = changedOptional(
    task.Resources?.Reservations?.GenericResources,
    flags.genericResourceAdd?.map((text) => parseGenericResource(text, "--generic-resource-add")),
    flags.genericResourceRm,
    resourceKind,
  );
  if (generic !== undefined) {
    const { Limits = {}, Reservations = {} } = task.Resources ?? {};
    task.Resources = { Limits, Reservations: { ...Reservations, GenericResources: generic } };
  }
}
