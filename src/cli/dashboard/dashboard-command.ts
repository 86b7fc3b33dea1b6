import type { Command } from "commander";
import { invalid } from "../../project/values/values.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep dashboard`. */
export function addDashboardCommand(program: Command, open: OpenSession): void {
  program
    .command("dashboard")
    .description("Open the console of the swarm in a browser")
    .option("-p, --port <port>", "port on 127.0.0.1 (default: any free port)")
    .option("--no-open", "only print the address")
    .action(async (options: { port?: string; open: boolean }) => {
      const { port = "0" } = options;
      if (!/^\d+$/.test(port) || Number(port) > 65_535) {
        throw invalid("--port", port, "a port from 0 to 65535");
      }
      const { runConsole } = await import("./run-console.ts");
      await runConsole(open(), Number(port), options.open);
    });
}
