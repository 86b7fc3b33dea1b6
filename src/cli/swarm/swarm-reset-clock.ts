import type { Command } from "commander";
import type { ClockResetJson } from "../../api/wire/clock-reset.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { confirm } from "../input/confirm.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep swarm reset-clock`. */
export function addResetClockCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("reset-clock")
    .description("Set the swarm's clock back to the time of the nodes")
    .option("--dry-run", "only show what would change")
    .option("-y, --yes", "do not ask in a terminal")
    .action(async (flags: { dryRun?: boolean; yes?: boolean }) => {
      const session = open();
      const plan = await session.client.swarm.planClockReset();
      if (plan.From === plan.To) {
        session.print("The swarm's clock is not ahead, so there is nothing to reset.");
        return;
      }
      for (const line of resetLines(plan)) session.print(line);
      if (flags.dryRun) return;
      await confirm("Is the time of the nodes right?", flags);
      await session.client.swarm.resetClock();
      session.print("The swarm's clock was reset.");
    });
}

function resetLines({ From, To, Objects, Stacks, ReplacesSiteCA }: ClockResetJson): string[] {
  const distance = elapsedInWords(Date.parse(From) - Date.parse(To)).toLowerCase();
  const inUtc = (time: string) => `${time.slice(0, "YYYY-MM-DDTHH:MM:SS".length)}Z`;
  return [
    `Clock of the swarm: ${inUtc(From)} (${distance} ahead)`,
    `Time of the nodes:  ${inUtc(To)}`,
    `Objects whose times in the future are set back: ${Objects}`,
    ...(Stacks.length > 0 ? [`Stacks whose expiry countdown restarts: ${Stacks.join(", ")}`] : []),
    ...(ReplacesSiteCA ? ["The swarm's CA for sites is not valid yet, and is replaced."] : []),
    "Tasks keep running, and backups keep their dates.",
  ];
}
