import type { HostJson } from "../../api/wire/metrics.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { formatMemory } from "../../base/size.ts";
import { formatSummary, labelLines, type SummaryEntry } from "./summary.ts";

export type NodeWithMetrics = NodeJson & { readonly Host?: HostJson | undefined };

/** Formats a node for `node inspect --pretty`. */
export function prettyNode(node: NodeWithMetrics): string {
  const { Description, Status, ManagerStatus, Spec } = node;
  const { NanoCPUs, MemoryBytes } = Description.Resources;
  return formatSummary([
    ["ID", node.ID],
    ["Name", Spec.Name],
    ["Labels", labelLines(Spec.Labels)],
    ["Hostname", Description.Hostname],
    ["Joined at", node.CreatedAt],
    [
      "Status",
      [
        ["State", Status.State],
        ["Message", Status.Message],
        ["Availability", Spec.Availability],
        ["Address", Status.Addr],
      ],
    ],
    ["Manager status", managerLines(ManagerStatus)],
    [
      "Platform",
      [
        ["Operating system", Description.Platform.OS],
        ["Architecture", Description.Platform.Architecture],
      ],
    ],
    [
      "Resources",
      [
        ["CPUs", NanoCPUs === undefined ? undefined : NanoCPUs / 1e9],
        ["Memory", MemoryBytes === undefined ? undefined : formatMemory(MemoryBytes)],
      ],
    ],
    ["Host", node.Host ? hostLines(node.Host) : []],
    ["Plugins", pluginLines(node)],
    ["Engine version", Description.Engine.EngineVersion],
    ["Engine labels", labelLines(Description.Engine.Labels)],
  ]);
}

function hostLines(host: HostJson): SummaryEntry[] {
  const percent = (share: number | null) =>
    share === null ? undefined : `${(100 * share).toFixed(1)}%`;
  const size = (bytes: number | null) => (bytes === null ? undefined : formatMemory(bytes));
  return [
    ["CPU in use", percent(host.CPU)],
    ["Steal", percent(host.Steal)],
    ["Load", host.Load?.toFixed(2)],
    ["Memory in use", size(host.MemoryBytes)],
    ["Disk in use", percent(host.Disk)],
    ["Disk free", size(host.DiskFreeBytes)],
    ["CPU pressure", percent(host.CPUPressure)],
    ["Memory pressure", percent(host.MemoryPressure)],
    ["I/O pressure", percent(host.IOPressure)],
  ];
}

function managerLines(status: NodeJson["ManagerStatus"]): SummaryEntry[] {
  if (status === undefined) return [];
  return [
    ["Address", status.Addr],
    ["Raft status", status.Reachability],
    ["Leader", status.Leader === true ? "yes" : "no"],
  ];
}

function pluginLines({ Description }: NodeJson): SummaryEntry[] {
  const byType = Map.groupBy(Description.Engine.Plugins ?? [], ({ Type = "" }) => Type);
  return [...byType].map(([type, plugins]) => [type, plugins.map(({ Name }) => Name).join(", ")]);
}
