import type { Command } from "commander";
import { readPage } from "../../api/syntax/routes/route-files.ts";
import { readFlagBytes } from "../../base/flag-file.ts";
import { awaitRoutes } from "../../operations/wait/await-outcome.ts";
import { collect, type OpenSession } from "../session.ts";

/** Adds `skep route maintenance on` and `off`. */
export function addRouteMaintenance(route: Command, open: OpenSession): void {
  const maintenance = route
    .command("maintenance")
    .description("Show visitors a maintenance page in place of a site");
  maintenance
    .command("on")
    .description(
      "Answer all requests for these hosts with a page and status 503; their tasks keep running",
    )
    .argument("<host...>", "host of a route")
    .option("--page <file>", "HTML to show (default: the route's error-page, or a plain page)")
    .option("--allow <subnet>", "address or subnet of clients that still reach the site", collect)
    .action(async (names: string[], { page, allow = [] }: { page?: string; allow?: string[] }) => {
      const Page =
        page === undefined ? "" : readPage(await readFlagBytes("--page", page), `--page ${page}`);
      const session = open();
      await session.client.routes.startMaintenance(
        { Page, Allow: allow },
        { names: names.join(",") },
      );
      await awaitRoutes(session, () => true);
      for (const host of names) session.print(`${host} is in maintenance`);
    });
  maintenance
    .command("off")
    .description("Let visitors reach these hosts again")
    .argument("<host...>", "host of a route")
    .action(async (names: string[]) => {
      const session = open();
      await session.client.routes.endMaintenance({ names: names.join(",") });
      await awaitRoutes(session, () => true);
      for (const host of names) session.print(`${host} is open to visitors`);
    });
}
