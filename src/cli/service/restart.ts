import type { Command } from "commander";
import { stackLabel } from "../../project/names.ts";
import type { OpenSession } from "../session.ts";
import { checkNoneUnderWay, listReleases } from "../stacks/release-calls.ts";
import { changeService } from "./write.ts";

/** Adds `skep service restart`. */
export function addServiceRestart(service: Command, open: OpenSession): void {
  service
    .command("restart")
    .description("Replace the tasks of services as an update would, or run a job again")
    .argument("<service...>")
    .option("-d, --detach", "do not wait until the services have converged")
    .option("-q, --quiet", "do not show progress")
    .action(async (names: string[], { detach = false, quiet = false }) => {
      const session = open();
      for (const name of names) {
        const stack = (await session.client.services.inspect(name)).Spec.Labels[stackLabel];
        // The release would take the restart for somebody else's change, and fail.
        if (stack) checkNoneUnderWay(await listReleases(session, stack).catch(() => []));
      }
      for (const name of new Set(names)) {
        if (session.interrupted.aborted) throw new Error(`interrupted: ${name} was not restarted`);
        await changeService(session, name, { force: true, isRestart: true, detach, quiet });
      }
    });
}
