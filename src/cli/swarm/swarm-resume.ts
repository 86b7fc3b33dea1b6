import type { Command } from "commander";
import { heldText } from "../../api/syntax/held-text.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep swarm resume`. */
export function addResumeCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("resume")
    .description("Release the jobs and alerts that a restored swarm holds")
    .action(async () => {
      const session = open();
      const { Jobs, Alerts, Heartbeat } = await session.client.swarm.resume();
      const released = heldText(Jobs, Alerts, Heartbeat);
      session.print(released ? `Released ${released}.` : "The swarm holds no jobs or alerts.");
    });
}
