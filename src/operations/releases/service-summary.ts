import { withAddress } from "../../api/syntax/port-addresses/address-text.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";

/** Lists are truncated after this many items. */
const itemsMax = 6;

/** A new service in at most five lines. */
export function serviceSummary(spec: ServiceSpecJson): string[] {
  const { Image = "", Env = [], Mounts = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  const lists = {
    ports: (spec.EndpointSpec?.Ports ?? []).map(
      ({ HostIP, PublishedPort, TargetPort, Protocol = "tcp" }) =>
        withAddress(HostIP, `${PublishedPort || "*"}:${TargetPort}/${Protocol}`),
    ),
    volumes: Mounts.filter(({ Type, Source }) => Type === "volume" && Source).map(
      ({ Source, Target }) => `${Source}:${Target}`,
    ),
    variables: Env.map((text) => text.replace(/=.*/s, "")),
  };
  return [
    `+ service ${spec.Name}`,
    `    ${modeText(spec.Mode)} of ${Image.replace(/@.*/, "")}`,
    ...Object.entries(lists).flatMap(([title, items]) =>
      items.length === 0 ? [] : `    ${title}: ${abbreviateNames(items, itemsMax)}`,
    ),
  ];
}

function modeText({
  Replicated,
  Global,
  ReplicatedJob,
  GlobalJob,
}: ServiceSpecJson["Mode"]): string {
  if (Global) return "on each node, a task";
  if (GlobalJob) return "on each node, a job";
  if (ReplicatedJob) return "a job";
  const count = Replicated?.Replicas ?? 1;
  return count === 1 ? "1 replica" : `${count} replicas`;
}
