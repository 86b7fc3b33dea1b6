import type { Command } from "commander";
import { failedPrecondition, invalidArgument } from "../../base/errors.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { invalid } from "../../project/values/values.ts";
import { taskIdOf } from "../exec/service-exec.ts";
import { printLines } from "../logs/print-lines.ts";
import { showStackLogs } from "../logs/stack-logs.ts";
import { parseLogFilter, withLogFilterFlags } from "../output/log-filter.ts";
import { copyLogs, type LogFlags } from "../output/logs.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "../project/open-project.ts";
import { serviceInsteadOfContainer } from "../project/short-names.ts";
import type { OpenSession, Session } from "../session.ts";
import { findRemovedServiceLogs, showLogs } from "./logs.ts";

type Flags = LogFlags & ProjectFlags;

/** Adds `skep logs`. */
export function addLogsCommand(program: Command, open: OpenSession): void {
  withProjectFlags(withLogFilterFlags(program.command("logs")))
    .description("Show the logs of the project, of services, or of a container of this node")
    .argument("[service|container...]", "services, or one container (default: the whole project)")
    .option("-t, --timestamps", "show timestamps")
    .option("--details", "show the attributes that the logging driver adds")
    .action(async (names: string[], flags: Flags) => {
      if (names.includes("")) throw invalid("<container>", "", "given and not empty");
      const session = open();
      // Validate the flags before the first request.
      parseLogFilter(flags, session.now());
      const [name, ...more] = names;
      if (name !== undefined && more.length === 0)
        return await showServiceOrContainerLogs(session, name, flags);
      if (flags.details) {
        const text = "--details needs the name of a service or container, and takes only one";
        throw invalidArgument(text);
      }
      if (name === undefined && (await projectStack(flags)) === undefined) {
        const text =
          "name a service or container, or run the command in the folder of a compose file";
        throw failedPrecondition(text);
      }
      await showStackLogs(session, names, flags);
    });
}

async function showServiceOrContainerLogs(
  session: Session,
  name: string,
  flags: Flags,
): Promise<void> {
  const service = await serviceInsteadOfContainer(session, name, flags);
  // A name such as "web.2" refers to one task.
  if (service !== undefined) {
    const source = service.includes(".") ? await taskIdOf(session, service) : service;
    return await showLogs(session, source, { ...flags, resolve: true, taskIds: true, trunc: true });
  }
  try {
    const { Config } = await session.client.containers.inspect(name);
    await copyLogs(session, { kind: "containers", id: name }, { ...flags, tty: Config.Tty });
  } catch (error) {
    const target = hasStatus(error, 404) && (await findRemovedServiceLogs(session, name, flags));
    if (!target) throw error;
    await printLines(session, target, flags);
  }
}
