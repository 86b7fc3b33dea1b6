import type { Command } from "commander";
import { hasAccessLog } from "../../base/routes/access-log.ts";
import { copyLogs, type LogFlags } from "../output/logs.ts";
import { getService } from "../service/write.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep route logs`. */
export function addRouteLogs(route: Command, open: OpenSession): void {
  route
    .command("logs")
    .description("Show the requests that the proxies of all nodes have logged for a service")
    .argument("<service>")
    .option("-f, --follow", "keep showing new lines")
    .option("--since <time>", "first time to show: RFC 3339, or a duration before now such as 10m")
    .option("--until <time>", "last time to show: RFC 3339, or a duration before now such as 10m")
    .option("-n, --tail <n>", "number of lines to show from the end of each node's log", "all")
    .action(async (name: string, flags: LogFlags) => {
      const session = open();
      const { ID, Spec } = await getService(session, name);
      if (!hasAccessLog(Spec.Labels)) {
        const remedy = `skep service update --access-log on ${Spec.Name}`;
        session.warn(`the access log of ${Spec.Name} is off; turn it on with \`${remedy}\``);
      }
      await copyLogs(session, `/services/${ID}/logs`, { ...flags, merged: true, access: true });
    });
}
