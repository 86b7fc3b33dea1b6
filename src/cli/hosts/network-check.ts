import type { Command } from "commander";
import type { CheckedPathJson, NetworkCheckJson } from "../../api/wire/network-check.ts";
import { printReport } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";
import { escapeControl } from "../text/escape-control.ts";
import { formatTable } from "../text/table.ts";

const header = ["NODES", "NETWORK", "PROBES", "LOSS", "LATENCY", "PATH MTU"];

/** Adds `skep network check`. */
export function addNetworkCheckCommand(network: Command, open: OpenSession): void {
  network
    .command("check")
    .description("Probe the paths between nodes and containers, and show how to fix them")
    .argument("[network]")
    .option("-f, --format <format>", "json, or a Go template: '{{json .Problems}}'")
    .action(async (name: string | undefined, { format = "" }: { format?: string }) => {
      const session = open();
      const check = () => session.client.networks.check({ network: name ?? "" });
      await printReport(session, format, check, reportText);
    });
}

/** Pure: the table of paths, and each problem with its remedy. */
export function reportText({ Paths, Problems, Omitted }: NetworkCheckJson): string {
  if (Paths.length === 0 && Problems.length === 0) {
    return "There is nothing to probe: that takes two nodes, or two containers on one network.";
  }
  return [
    formatTable(header, Paths.map(rowOf)),
    ...(Omitted === 0
      ? []
      : [`${Omitted} more probes were left out. A check of a single network covers more of it.`]),
    ...Problems.map(
      ({ Problem, Remedy }) => `${escapeControl(Problem)}\n  ${escapeControl(Remedy)}`,
    ),
    ...(Problems.length === 0 ? ["No problems found."] : []),
  ].join("\n\n");
}

function rowOf({
  Nodes,
  Network,
  Probes,
  Sent,
  Received,
  LatencyMs,
  PathMTU,
}: CheckedPathJson): string[] {
  return [
    Nodes.join(" - "),
    Network || "(hosts)",
    String(Probes),
    `${Math.ceil((100 * (Sent - Received)) / Sent)}%`,
    Received === 0 ? "-" : `${LatencyMs.toFixed(2)} ms`,
    String(PathMTU || "-"),
  ];
}
