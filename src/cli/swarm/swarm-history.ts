import type { Command } from "commander";
import { confirm } from "../input/confirm.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep swarm accept-state` and `skep swarm claim`. */
export function addHistoryCommands(swarm: Command, open: OpenSession): void {
  swarm
    .command("accept-state")
    .description("Make nodes that have seen a newer state follow the leader")
    .option("-y, --yes", "do not ask in a terminal")
    .action(async (flags: { yes?: boolean }) => {
      const session = open();
      await confirm(
        "Replace newer tasks, even databases, with those of the leader's state?",
        flags,
      );
      const { Nodes } = await session.client.swarm.acceptState();
      if (Nodes.length === 0) {
        session.print("No node has seen a newer state, so there is nothing to accept.");
        return;
      }
      session.print(`These nodes follow the leader again: ${Nodes.join(", ")}`);
      session.print("They remove the tasks that it does not know, and keep their volumes.");
    });
  swarm
    .command("claim")
    .description("Let this machine run as the node that it has a copy of")
    .action(async () => {
      const session = open();
      const nodeId = await session.client.swarm.claim();
      session.print(`This machine runs as node ${nodeId}, unless the other one still does.`);
    });
}
