import type { Command } from "commander";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";

import { parseDuration } from "../../project/values/values.ts";
import type { OpenSession } from "../session.ts";

const nameHelp = "the full name of a node, service, volume, site or stack (default: any)";
const kindHelp = 'a kind of problem, as "skep status" shows it (default: any)';
const explain = explainOldDaemon("skep swarm silence");

/** Adds `skep swarm silence` and `unsilence`. */
export function addSilenceCommands(swarm: Command, open: OpenSession): void {
  swarm
    .command("silence")
    .description("Send no alerts about some problems for a while")
    .argument("[name]", nameHelp)
    .option("--kind <kind>", kindHelp)
    .option("--for <duration>", "how long the silence lasts, at most 720h (default: 1h)")
    .action(
      async (
        Name: string | undefined,
        { kind: Kind, for: time = "1h" }: { kind?: string; for?: string },
      ) => {
        const For = parseDuration("--for", time);
        const session = open();
        const { Problems } = await session.client.swarm.silence({ Kind, Name, For }).catch(explain);
        session.print(
          `The silence lasts for ${time}. It covers ${Problems.length > 0 ? "these problems:" : "no problem at the moment."}`,
        );
        for (const { Text } of Problems) session.print(`  ${Text}`);
      },
    );
  swarm
    .command("unsilence")
    .description("End a silence early")
    .argument("[name]", nameHelp)
    .option("--kind <kind>", kindHelp)
    .action(async (Name: string | undefined, { kind: Kind }: { kind?: string }) => {
      const session = open();
      await session.client.swarm.unsilence({ Kind, Name }).catch(explain);
      session.print("The silence has ended.");
    });
}
