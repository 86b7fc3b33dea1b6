import type { Command } from "commander";
import type { NodeCheckJson, SwarmCheckJson } from "../../api/wire/swarm-check.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { byRemedy, lossLines, type RiskLine } from "../../client/text/risk-lines.ts";
import { printFormatted } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";

const kindWidth = 14;

/** Adds `skep swarm check`. */
export function addCheckCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("check [node]")
    .description(
      "Show what the loss of each host would cost, what expires, and what the hosts need",
    )
    .option("-f, --format <format>", "json, or a Go template: '{{len .Expiries}}'")
    .action(async (node: string | undefined, { format = "" }: { format?: string }) => {
      const session = open();
      const load = () => session.client.swarm.check({ node });
      await printFormatted(session, format, load, swarmCheckText);
    });
}

/** Formats the check result as human-readable text. */
export function swarmCheckText({ Nodes, Expiries }: SwarmCheckJson): string {
  const isSafe = ({ Loss, Findings }: NodeCheckJson) =>
    lossLines(Loss).length === 0 && !Findings.some(({ Kind }) => Kind === "down");
  const safe = Nodes.filter(isSafe).map(({ Hostname }) => Hostname);
  const which = safe.length === 1 ? safe[0] : `any one of ${safe.join(", ")}`;
  const parts = [
    ...Nodes.map(({ Hostname, Loss }) => section(`If ${Hostname} is lost:`, lossLines(Loss))),
    safe.length > 0 ? [`The loss of ${which} would cost nothing.`] : [],
    ...Nodes.map(({ Hostname, Findings }) => section(`Node ${Hostname} now:`, Findings)),
    section(
      "Expiring:",
      Expiries.map((expiry) => ({ ...expiry, Kind: "certificate" })),
    ),
  ];
  return parts
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map(escapeControl).join("\n"))
    .join("\n\n");
}

function section(title: string, lines: readonly RiskLine[]): string[] {
  const row = (kind: string, text: string) => `  ${kind.padEnd(kindWidth)}${text}`;
  const rows = byRemedy(lines).flatMap(([remedy, group]) => [
    ...group.map(({ Kind, Text }) => row(Kind, Text)),
    row("", `-> ${remedy}`),
  ]);
  return rows.length === 0 ? [] : [title, ...rows];
}
