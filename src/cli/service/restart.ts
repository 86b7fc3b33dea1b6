import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import {
  restartServices,
  servingServiceNames,
} from "../../operations/services/restart-services.ts";
import { invalid } from "../../project/values/values.ts";
import { type ProjectFlags, projectStack } from "../project/open-project.ts";
import { acceptShortNames } from "../project/short-names.ts";
import type { OpenSession, Session, WaitFlags } from "../session.ts";
import { showingServices } from "./service-events.ts";

/** Adds `skep service restart`. */
export function addServiceRestart(service: Command, open: OpenSession): void {
  restartCommand(service)
    .description("Replace the tasks of services as an update would, or run a job again")
    .argument("<service...>")
    .action((names: string[], flags: WaitFlags) =>
      restartServices(showingServices(open()), names, flags),
    );
}

/** Adds `skep restart`, which needs no name in a project. */
export function addProjectRestart(program: Command, open: OpenSession): void {
  const command = restartCommand(program)
    .description("Restart services, or all running services of the project")
    .argument("[service...]", "(default: all but jobs, and those that are stopped or completed)")
    .action(async (names: string[], flags: WaitFlags & ProjectFlags) => {
      if (names.includes("")) throw invalid("<service>", "", "given and not empty");
      const session = open();
      await restartServices(
        showingServices(session),
        names.length > 0 ? names : await listRunningServices(session, flags),
        flags,
      );
    });
  acceptShortNames([command], "service", open);
}

function restartCommand(parent: Command): Command {
  return parent
    .command("restart")
    .option("-d, --detach", "do not wait until the services have converged")
    .option("-q, --quiet", "do not show progress");
}

async function listRunningServices(session: Session, flags: ProjectFlags): Promise<string[]> {
  const stack = await projectStack(flags);
  if (stack === undefined) {
    const text = "name a service, or run the command in the folder of a compose file";
    throw invalidArgument(text);
  }
  return await servingServiceNames(session, stack);
}
