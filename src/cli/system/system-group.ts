import type { Duplex } from "node:stream";
import type { Command } from "commander";
import { assumeUser } from "../../client/connection/assume-user.ts";
import { checkUserName } from "../access/user-name.ts";
import type { OpenSession } from "../session.ts";
import { addDiskCommands } from "./system-disks.ts";
import { addDoctorCommand } from "./system-doctor.ts";

/** Adds `skep system …` */
export function addSystemGroup(program: Command, open: OpenSession): void {
  const system = program
    .command("system")
    .description("Diagnose this node, free disk space, or connect to the API");
  addDoctorCommand(system, open);
  addDiskCommands(system, open);
  system
    .command("dial-stdio")
    .description("Connect standard input and output to the daemon, for clients of ssh:// hosts")
    .option("--user <name>", "allow only what this user may do")
    .option(
      "--key <fingerprint>",
      "allow only what the owner of this ssh key may do; skepd sets it",
    )
    .action(async ({ user, key }: { user?: string; key?: string }) => {
      if (user !== undefined) checkUserName("--user", user);
      const clientIp = process.env["SSH_CONNECTION"]?.split(" ")[0] ?? "";
      const prepare = async (connection: Duplex): Promise<void> => {
        if (user !== undefined) await assumeUser(connection, { user }, clientIp);
        else if (key !== undefined) await assumeUser(connection, { key }, clientIp);
      };
      const { client, interrupted } = open();
      await client.relay(process.stdin, process.stdout, interrupted, prepare);
    });
}
