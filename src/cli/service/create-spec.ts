import type { ContainerSpecJson, ServiceSpecJson, TaskSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { withKeepSource } from "../../project/values/keep-source.ts";
import { parsePortRequests } from "../../project/values/ports.ts";
import { withRoutes } from "../../project/values/route-flags.ts";
import { checkNewSchedule, withSkepLabels } from "../../project/values/skep-labels.ts";
import { parseChoice, parseLabels } from "../../project/values/values.ts";
import {
  parseGenericResource,
  parseHost,
  parseMount,
  parseNetwork,
  parsePreference,
  parseUlimit,
} from "../input/items.ts";
import { applyContainerFlags } from "./container-flags.ts";
import { type FileReferences, noFiles } from "./file-references.ts";
import type { ServiceFlags } from "./flags.ts";
import { modeOf } from "./mode.ts";
import { applySwapFlags } from "./swap-flags.ts";
import { applyTaskFlags, applyUpdateFlags } from "./task-flags.ts";

/** The spec for `service create`. It refers to networks by name; the daemon resolves them. */
export function specOfFlags(
  image: string,
  args: readonly string[],
  flags: ServiceFlags,
  files: FileReferences = noFiles,
): ServiceSpecJson {
  const container: ContainerSpecJson = { Image: image };
  if (args.length > 0) container.Args = [...args];
  checkNewSchedule(flags);
  const task: TaskSpecJson = { ContainerSpec: container, ForceUpdate: 0 };
  const ports = (flags.publish ?? []).flatMap((text) => parsePortRequests(text));
  const spec: ServiceSpecJson = {
    Name: flags.name ?? "",
    // Skep's own settings, including the ports with source=keep, are stored in labels.
    Labels: withKeepSource(withSkepLabels(parseLabels("--label", flags.label ?? []), flags), ports),
    TaskTemplate: task,
    Mode: modeOf(flags),
    EndpointSpec: {
      Mode: parseChoice("--endpoint-mode", flags.endpointMode ?? "vip", ["vip", "dnsrr"]),
      Ports: ports.map(({ port }) => port),
    },
  };
  spec.Labels = withRoutes(spec.Labels, "--route", flags.route);
  applyContainerFlags(container, flags);
  applyContainerLists(container, flags);
  if (files.secrets.length > 0) container.Secrets = [...files.secrets];
  if (files.configs.length > 0) container.Configs = [...files.configs];
  applyTaskFlags(task, flags);
  applySwapFlags(task, flags);
  applyTaskLists(task, flags);
  applyUpdateFlags(spec, flags);
  return spec;
}

function applyContainerLists(container: ContainerSpecJson, flags: ServiceFlags): void {
  if (flags.env !== undefined) container.Env = flags.env;
  if (flags.containerLabel !== undefined) {
    container.Labels = {
      ...parseLabels("--container-label", flags.containerLabel),
      ...container.Labels,
    };
  }
  if (flags.group !== undefined) container.Groups = flags.group;
  if (flags.mount !== undefined) container.Mounts = flags.mount.map((text) => parseMount(text));
  if (flags.host !== undefined) container.Hosts = flags.host.map((text) => parseHost(text));
  if (flags.sysctl !== undefined) container.Sysctls = parseLabels("--sysctl", flags.sysctl);
  if (flags.ulimit !== undefined) container.Ulimits = flags.ulimit.map((text) => parseUlimit(text));
  const { dns, dnsOption, dnsSearch } = flags;
  if (dns !== undefined || dnsOption !== undefined || dnsSearch !== undefined) {
    container.DNSConfig = defined({ Nameservers: dns, Options: dnsOption, Search: dnsSearch });
  }
}

function applyTaskLists(task: TaskSpecJson, flags: ServiceFlags): void {
  const networks = (flags.network ?? []).map((text) => parseNetwork(text));
  if (networks.length > 0) task.Networks = networks;
  const Preferences = flags.placementPref?.map((text) => parsePreference(text));
  const placement = defined({ Constraints: flags.constraint, Preferences });
  if (Object.keys(placement).length > 0) task.Placement = { ...task.Placement, ...placement };
  if (flags.genericResource !== undefined) {
    const GenericResources = flags.genericResource.map((text) => parseGenericResource(text));
    const { Limits = {}, Reservations = {} } = task.Resources ?? {};
    task.Resources = { Limits, Reservations: { ...Reservations, GenericResources } };
  }
}
