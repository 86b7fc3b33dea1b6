import type { Command } from "commander";
import type { ProblemJson, ProblemsJson } from "../../api/wire/problem.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { clausesOf } from "../../base/message-layout.ts";
import { problemGroups } from "../../client/text/problem-groups.ts";
import { formatTable } from "../../client/text/table.ts";
import { formatAge } from "../../client/text/units.ts";
import { printFormatted } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep status`. */
export function addStatusCommand(program: Command, open: OpenSession): void {
  program
    .command("status")
    .description("List what is wrong in the swarm, and exit with 1 if anything is")
    .option("-f, --format <format>", "json, or a Go template: '{{len .Problems}}'")
    .action(async ({ format = "" }: { format?: string }) => {
      const session = open();
      const load = () => session.client.swarm.problems();
      const { Problems } = await printFormatted(session, format, load, (report) =>
        statusText(report, session.now()),
      );
      const { length } = problemGroups(Problems);
      if (length > 0) throw new Error(`${length} problem${length === 1 ? "" : "s"} found`);
    });
}

function statusText({ Problems, Silences = [] }: ProblemsJson, nowMs: number): string {
  const silences = Silences.map(({ Kind, Name, Until, UpTo = "-" }) => [
    Name || "any",
    Kind || "any",
    elapsedInWords(Date.parse(Until) - nowMs),
    UpTo,
  ]);
  const crashing = Problems.find(({ Kind }) => Kind === "crash-loop" || Kind === "memory-kills");
  return [
    Problems.length > 0 ? problemTable(Problems, nowMs) : "No problems found.",
    silences.length > 0 && formatTable(["SILENCED", "KIND", "ENDS IN", "UP TO"], silences),
    crashing && `"skep service failures ${crashing.Name}" shows the last log lines.`,
  ]
    .filter(Boolean)
    .join("\n\n");
}

/** Related problems are drawn as branches of the first one in their group. Each piece of advice gets its own row. */
function problemTable(problems: readonly ProblemJson[], nowMs: number): string {
  const rows = problemGroups(problems).flatMap((group) =>
    group.flatMap(({ Kind, Severity, Since, SilencedUntil, Text }, index) => {
      const [summary, ...advice] = clausesOf(Text);
      const branch = index === 0 ? "" : "\\_ ";
      return [
        [
          Kind,
          SilencedUntil ? `${Severity}, silenced` : Severity,
          Since ? formatAge(nowMs - Date.parse(Since)) : "-",
          branch + summary,
        ],
        ...advice.map((line) => ["", "", "", " ".repeat(branch.length + 2) + line]),
      ];
    }),
  );
  return formatTable(["KIND", "SEVERITY", "BEGAN", "PROBLEM"], rows);
}
