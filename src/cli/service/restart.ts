import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { temporaryRunIn } from "../../api/syntax/temporary-label.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { isJob } from "../../api/wire/service.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { Interrupted } from "../../operations/session.ts";
import { listReleases, throwIfReleaseInProgress } from "../../operations/stacks/release-calls.ts";
import { listServicesWithStatus } from "../../operations/stacks/stack-state.ts";
import { invalid } from "../../project/values/values.ts";
import { type ProjectFlags, projectStack } from "../project/open-project.ts";
import { acceptShortNames } from "../project/short-names.ts";
import type { OpenSession, Session, WaitFlags } from "../session.ts";
import { changeService } from "./write.ts";

/** Adds `skep service restart`. */
export function addServiceRestart(service: Command, open: OpenSession): void {
  restartCommand(service)
    .description("Replace the tasks of services as an update would, or run a job again")
    .argument("<service...>")
    .action((names: string[], flags: WaitFlags) => restart(open(), names, flags));
}

/** Adds `skep restart`, which needs no name in a project. */
export function addProjectRestart(program: Command, open: OpenSession): void {
  const command = restartCommand(program)
    .description("Restart services, or all running services of the project")
    .argument("[service...]", "(default: all but jobs, and those that are stopped or completed)")
    .action(async (names: string[], flags: WaitFlags & ProjectFlags) => {
      if (names.includes("")) throw invalid("<service>", "", "given and not empty");
      const session = open();
      await restart(
        session,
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
  const names = (await listServicesWithStatus(session, stack))
    .filter(isMeantToServe)
    .map(({ Spec }) => Spec.Name);
  if (names.length > 0) return names.sort(byText);
  throw new ClusterError(
    "NOT_FOUND",
    `stack ${stack} has no running service; \`skep deploy\` starts it`,
  );
}

// A script whose run has failed, was cancelled or was rolled back must not run unless it is named.
function isMeantToServe({ Spec, Stopped, Standing, AwaitsRun }: ServiceJson): boolean {
  const hasEnded = Standing?.State === "completed" || Standing?.State === "stopped";
  return !(isJob(Spec) || Stopped || hasEnded || AwaitsRun || temporaryRunIn(Spec.Labels));
}

async function restart(
  session: Session,
  names: readonly string[],
  { detach = false, quiet = false }: WaitFlags,
): Promise<void> {
  for (const name of names) {
    const stack = (await session.client.services.inspect(name)).Spec.Labels[stackLabel];
    // A release in progress would treat the restart as a conflicting change, and fail.
    if (stack) throwIfReleaseInProgress(await listReleases(session, stack).catch(() => []));
  }
  for (const name of new Set(names)) {
    if (session.interrupted.aborted)
      throw new Interrupted(
        `interrupted before the restart of ${names.slice(names.indexOf(name)).join(", ")}`,
      );
    session.setUnfinished?.(`no service after ${name} was restarted`);
    await changeService(session, name, { force: true, isRestart: true, detach, quiet });
  }
}
