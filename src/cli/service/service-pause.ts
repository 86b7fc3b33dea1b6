import type { Command } from "commander";
import { resumeUpdate } from "../../operations/services/revisions.ts";
import { type OpenSession, onEachName, type WaitFlags } from "../session.ts";
import { expectedRevision, ifRevisionOption, type RevisionFlags } from "./if-revision.ts";
import { showingServices } from "./service-events.ts";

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
    .action((name: string, flags: WaitFlags & RevisionFlags) =>
      resumeUpdate(showingServices(open()), name, {
        ...flags,
        ifRevision: expectedRevision(flags),
      }),
    );
}
