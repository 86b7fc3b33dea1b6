import type { Command } from "commander";
import { collect, type OpenSession } from "../session.ts";
import type { AddFlags, UpgradeFlags } from "./host-flags.ts";

/** Adds `skep node add` and `upgrade`. Their code is loaded late, which keeps the other commands of `node` fast. */
export function addHostCommands(node: Command, open: OpenSession): void {
  const add = node
    .command("add")
    .description("Install Skep on hosts by ssh, and make them a swarm or add them to this one")
    .argument("<host...>", "ssh://[user@]host[:port]; the user is root or may use sudo")
    .option("--name <context>", "context of the swarm; a new name makes a new swarm")
    .option("--managers <n>", "number of managers that the swarm shall have (default 1 or 3)")
    .option(
      "--advertise-addr <address>",
      "address at which nodes reach each other: [host=]interface|subnet|ip (default: the one that ssh reached)",
      collect,
    )
    .option("--encrypted", "encrypt the traffic between the nodes of a new swarm (default)")
    .option("--no-encrypted", "leave the traffic between the nodes of a new swarm unencrypted")
    .action(async (hosts: string[], flags: AddFlags) => {
      await (await import("./add-nodes.ts")).addNodes(open(), hosts, flags);
    });
  const upgrade = node
    .command("upgrade")
    .description("Back the swarm up, and install this version on one node after the other by ssh")
    .argument("[host...]", "ssh://[user@]host[:port] (default: all nodes)")
    .option("--reinstall", "also install on nodes that have this version, for another build of it")
    .action(async (hosts: string[], flags: UpgradeFlags) => {
      await (await import("./upgrade-nodes.ts")).upgradeNodes(open(), hosts, flags);
    });
  for (const command of [add, upgrade]) {
    command
      .option(
        "--package <file>",
        "install this skep_VERSION_ARCH.deb instead of this build",
        collect,
      )
      .option("--apt-timeout <duration>", "how long to wait while apt is locked on a host", "5m");
  }
}
