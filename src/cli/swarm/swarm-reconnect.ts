import type { Command } from "commander";
import type { OpenSession, Session } from "../session.ts";

interface ReconnectFlags {
  advertiseAddr?: string;
  dataPathAddr?: string;
}

/** Adds `skep swarm reconnect` */
export function addReconnectCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("reconnect")
    .description("Tell this node the new addresses of other nodes, or its own")
    .argument("[host[:port]...]", "current address of a manager or worker")
    .option("--advertise-addr <address>", "new address of this node: ip|interface[:port]")
    .option("--data-path-addr <address>", "new address for container traffic: ip|interface")
    .action(async (remotes: string[], flags: ReconnectFlags) => reconnect(open(), remotes, flags));
}

async function reconnect(
  session: Session,
  remotes: string[],
  { advertiseAddr = "", dataPathAddr = "" }: ReconnectFlags,
): Promise<void> {
  const { Nodes, Silent, Connected } = await session.client.swarm.reconnect(
    { RemoteAddrs: remotes, AdvertiseAddr: advertiseAddr, DataPathAddr: dataPathAddr },
    { onWarning: session.warn },
  );
  for (const { NodeID, Role, Addr } of Nodes) session.print(`Found ${Role} ${NodeID} at ${Addr}.`);
  for (const address of Silent) session.warn(`no other node of this swarm answers at ${address}`);
  if (!Connected) {
    session.warn(
      "this node has no leader yet: more than half of the managers must run and know each other's addresses; start the missing ones, or give their addresses to this command",
    );
    return;
  }
  session.print("This node is connected to the leader.");
  for (const { Role, Addr } of Nodes.filter((node) => !node.Connected)) {
    session.warn(
      Role === "worker"
        ? `the worker at ${Addr} has not connected to that leader: run this command there, with the address of a manager`
        : `the manager at ${Addr} does not follow that leader. If it belongs to a restored swarm, stop the old managers first; otherwise run this command there`,
    );
  }
}
