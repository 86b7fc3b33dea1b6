import type { Command } from "commander";
import { waitForService } from "../../operations/wait/wait.ts";
import { type OpenSession, onEachName, type WaitFlags } from "../session.ts";
import { ifRevisionOption, inspectAtRevision, type RevisionFlags } from "./if-revision.ts";

/** Adds `skep service pause` and `resume`. */
export function addServicePause(service: Command, open: OpenSession): void {
  service
    .command("pause")
    .description("Pause the update or rollback of services; their tasks keep running")
    .argument("<service...>")
    .action(onEachName(open, ({ client }, name) => client.services.pause(name)));
  service
    .command("resume")
    .description(
      "Continue an update or rollback that was paused on request or by failures, or that waits for its canary",
    )
    .argument("<service>")
    .addOption(ifRevisionOption())
    .option("-d, --detach", "do not wait until the service has converged")
    .option("-q, --quiet", "do not show progress")
    .action(
      async (
        name: string,
        { detach = false, quiet = false, ...flags }: WaitFlags & RevisionFlags,
      ) => {
        const session = open();
        const { ID, UpdateStatus } = await inspectAtRevision(session, name, flags);
        await session.client.services.resume(ID);
        session.print(name);
        const rollback = UpdateStatus?.State?.startsWith("rollback") === true;
        if (!detach) await waitForService(session, ID, { quiet, rollback });
      },
    );
}
