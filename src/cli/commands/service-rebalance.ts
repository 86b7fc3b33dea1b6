import type { Command } from "commander";
import { pause } from "../pause.ts";
import { forEachName, type OpenSession, type Session } from "../session.ts";

const pollMs = 250;

/** Adds `skep service rebalance` */
export function addServiceRebalance(service: Command, open: OpenSession): void {
  service
    .command("rebalance")
    .description(
      "Spread the tasks of services evenly over the nodes, starting each new task before the old one stops",
    )
    .argument("<service...>")
    .option("-d, --detach", "do not wait until the tasks have moved")
    .action(async (names: string[], options: { detach?: boolean }) => {
      const session = open();
      await forEachName(session, names, async (name) => {
        const { ID } = await session.client.services.inspect(name);
        await session.client.services.rebalance(ID);
        if (options.detach !== true) await waitUntilRebalanced(session, ID);
        return name;
      });
    });
}

async function waitUntilRebalanced(session: Session, id: string): Promise<void> {
  while ((await session.client.services.inspect(id)).Rebalancing === true) {
    if (!(await pause(session.interrupted, pollMs))) {
      session.print("Operation continuing in background.");
      return;
    }
  }
}
