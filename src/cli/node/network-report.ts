import type { CheckedPathJson, NetworkCheckJson } from "../../api/wire/network-check.ts";
import { byText } from "../../base/lists.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatTable } from "../../client/text/table.ts";

type Problem = NetworkCheckJson["Problems"][number];

/** Longer lists are summarised. */
const pathsMax = 30;
const problemsPerKindMax = 3;
const namedNodesMax = 5;

/** The table of paths, and the problems with their remedies. Without `all`, many are summarised by node and cause. */
export function networkReportText(
  { Paths, Problems, Omitted }: NetworkCheckJson,
  all = false,
): string {
  if (Paths.length === 0 && Problems.length === 0) {
    return "There is nothing to probe: that takes two nodes, or two containers on one network.";
  }
  const nodes = [...new Set(Paths.flatMap(({ Nodes }) => Nodes))].sort(byText);
  const kinds = [...new Set(Problems.map(({ Kind }) => Kind))];
  const groups = kinds.map((kind) => Problems.filter(({ Kind }) => Kind === kind));
  const isByNode = !all && Paths.length > pathsMax;
  const isLarge = (group: readonly Problem[]) => !all && group.length > problemsPerKindMax;
  return [
    isByNode ? nodeTable(nodes, Paths) : pathTable(Paths),
    Omitted > 0 &&
      `${Omitted} more probes were left out. A check of a single network covers more of it.`,
    ...groups.flatMap((group) =>
      isLarge(group) ? summaryOf(group, nodes) : group.map(problemWithRemedy),
    ),
    Problems.length === 0 && "No problems found.",
    (isByNode || groups.some(isLarge)) && '"skep network check --all" lists each path and problem.',
  ]
    .filter(Boolean)
    .join("\n\n");
}

function problemWithRemedy({ Problem, Remedy }: Problem): string {
  return `${escapeControl(Problem)}\n  ${escapeControl(Remedy)}`;
}

function summaryOf(group: readonly Problem[], nodes: readonly string[]): string {
  // The API names the nodes of a problem only in its text.
  const words = group.map(({ Problem }) => new Set(Problem.match(/[\w.-]*\w/g)));
  const counts = nodes
    .map((node) => ({ node, count: words.filter((set) => set.has(node)).length }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
  const common = counts.filter(({ count }) => count === group.length).map(({ node }) => node);
  const worst = counts.slice(0, namedNodesMax).map(({ node, count }) => `${node} (${count})`);
  const spread = worst.length > 0 ? ` on ${counts.length} nodes, most on ${worst.join(", ")}` : "";
  const where = common.length > 0 ? `, all with ${common.join(" and ")}` : spread;
  const heading = `${group.length} problems of the kind "${group[0]?.Kind}"${where}. The first:`;
  return [escapeControl(heading), ...group.slice(0, 1).map(problemWithRemedy)].join("\n");
}

function pathTable(paths: readonly CheckedPathJson[]): string {
  return formatTable(
    ["NODES", "NETWORK", "PROBES", "LOSS", "LATENCY", "PATH MTU"],
    paths.map((path) => [path.Nodes.join(" - "), path.Network || "(hosts)", ...statCells([path])]),
  );
}

function nodeTable(nodes: readonly string[], paths: readonly CheckedPathJson[]): string {
  return formatTable(
    ["NODE", "PATHS", "PROBES", "LOSS", "MAX LATENCY", "MIN PATH MTU"],
    nodes.map((node) => {
      const nodePaths = paths.filter(({ Nodes }) => Nodes.includes(node));
      return [node, String(nodePaths.length), ...statCells(nodePaths)];
    }),
  );
}

function statCells(paths: readonly CheckedPathJson[]): string[] {
  const sum = (key: "Probes" | "Sent" | "Received") =>
    paths.reduce((total, path) => total + path[key], 0);
  const latencies = paths.flatMap(({ Received, LatencyMs }) => (Received > 0 ? LatencyMs : []));
  const mtus = paths.flatMap(({ PathMTU }) => PathMTU || []);
  const lost = sum("Sent") - sum("Received");
  return [
    String(sum("Probes")),
    `${Math.ceil((100 * lost) / sum("Sent"))}%`,
    latencies.length === 0 ? "-" : `${Math.max(...latencies).toFixed(2)} ms`,
    mtus.length === 0 ? "-" : String(Math.min(...mtus)),
  ];
}
