import type { Command } from "commander";
import { collect, type OpenSession } from "../session.ts";
import type { AddFlags, RebootFlags, RetireFlags, UpgradeFlags } from "./host-flags.ts";

/** Adds `skep node add`, `upgrade`, `reboot` and `retire`. Their code is loaded late, which keeps the other commands of `node` fast. */
export function addHostCommands(node: Command, open: OpenSession): void {
  const add = node
    .command("add")
    .description(
      "Install Skep on hosts over ssh, and create a swarm from them or add them to this one",
    )
    .argument("<host...>", "ssh://[user@]host[:port]; the user is root or may use sudo")
    .option("--name <context>", "context of the swarm; a new name makes a new swarm")
    .option("--managers <n>", "desired number of managers from now on (default 1 or 3)")
    .option(
      "--replace",
      "take the place of a node that is down and has the host's name, also at another address",
    )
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
    .description("Back up the swarm, and install this version over ssh, one node at a time")
    .argument("[host...]", "ssh://[user@]host[:port] (default: all nodes)")
    .option("--reinstall", "also install on nodes that have this version, for another build of it")
    .action(async (hosts: string[], flags: UpgradeFlags) => {
      await (await import("./upgrade-nodes.ts")).upgradeNodes(open(), hosts, flags);
    });
  const reboot = node
    .command("reboot")
    .description("Reboot hosts over ssh, one at a time, and rebalance the replicas")
    .argument("[node...]")
    .option("--all", "reboot all nodes")
    .option("--if-needed", "reboot only the hosts that need it, for example for a new kernel")
    .option(
      "--move-volumes",
      "move volumes to other nodes first, instead of letting their services wait",
    )
    .action(async (nodes: string[], flags: RebootFlags) => {
      await (await import("./lifecycle/reboot-nodes.ts")).rebootNodes(open(), nodes, flags);
    });
  const retire = node
    .command("retire")
    .description(
      "Decommission a host: move its tasks, volumes and manager role to other nodes, and remove its node",
    )
    .argument("<node>")
    .option(
      "-f, --force",
      "abandon tasks and data that cannot move; still refuses to break the quorum",
    )
    .action(async (name: string, flags: RetireFlags) => {
      await (await import("./lifecycle/retire-node.ts")).retireNode(open(), name, flags);
    });
  for (const command of [reboot, retire]) {
    command
      .option("--ssh-user <user>", "log in to the hosts as this user, who is root or may use sudo")
      .option("--timeout <duration>", "how long to wait for a host or for tasks, each time", "10m")
      .option("-y, --yes", "do not ask in a terminal");
  }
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
