import type { Command } from "commander";
import { printReport } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";
import { networkReportText } from "./network-report.ts";

/** Adds `skep network check`. */
export function addNetworkCheckCommand(network: Command, open: OpenSession): void {
  network
    .command("check")
    .description("Probe the paths between nodes and containers, and show how to fix them")
    .argument("[network]")
    .option("-a, --all", "list each path and problem, instead of a summary of many")
    .option("-f, --format <format>", "json, or a Go template: '{{json .Problems}}'")
    .action(async (name: string | undefined, flags: { format?: string; all?: boolean }) => {
      const session = open();
      const check = () => session.client.networks.check({ network: name ?? "" });
      await printReport(session, flags.format ?? "", check, (report) =>
        networkReportText(report, flags.all),
      );
    });
}
