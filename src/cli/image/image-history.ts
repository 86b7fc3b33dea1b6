import type { Command } from "commander";
import { formatBytes } from "../../base/size.ts";
import { formatAge, shortId, truncated } from "../../client/text/units.ts";
import { type OpenSession, printList } from "../session.ts";
import { formatHelp } from "../text/list.ts";

const commandLengthMax = 45;
const columns = [
  ["IMAGE", "ID"],
  ["CREATED", "CreatedSince"],
  ["CREATED BY", "CreatedBy"],
  ["SIZE", "Size"],
  ["COMMENT", "Comment"],
] as const;

/** Adds `history`. */
export function addHistory(parent: Command, open: OpenSession): void {
  parent
    .command("history")
    .description("Show the steps that made an image")
    .argument("<image>")
    .option("-q, --quiet", "print only IDs")
    .option("--no-trunc", "do not shorten IDs and commands")
    .option("--format <format>", formatHelp)
    .action(async (name: string, options: { quiet?: boolean; trunc: boolean; format?: string }) => {
      const session = open();
      const steps = await session.client.images.history(name);
      const rows = steps.map(({ Id, Created, CreatedBy, Size, Comment }) => {
        const command = CreatedBy.replace(/\s+/g, " ");
        return [
          options.trunc ? shortId(Id) : Id,
          Created > 0 ? formatAge(session.now() - Created * 1000) : "N/A",
          options.trunc ? truncated(command, commandLengthMax) : command,
          formatBytes(Size),
          Comment,
        ];
      });
      printList(session, columns, rows, options);
    });
}
