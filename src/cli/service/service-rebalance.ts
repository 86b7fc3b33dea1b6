import type { Command } from "commander";
import { pause } from "../../operations/pause.ts";
import { type OpenSession, onEachName, type Session, type WaitFlags } from "../session.ts";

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
    .action(onEachName(open, rebalance));
}

async function rebalance(session: Session, name: string, { detach }: WaitFlags): Promise<void> {
  const { ID } = await session.client.services.inspect(name);
  await session.client.services.rebalance(ID);
  if (detach) return;
  while ((await session.client.services.inspect(ID)).Rebalancing === true) {
    if (!(await pause(session.interrupted, pollMs))) {
      session.print("Operation continuing in background.");
      return;
    }
  }
}
