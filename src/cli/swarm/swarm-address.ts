import type { Command } from "commander";
import type { AddressJson, AddressSpecJson } from "../../api/wire/swarm-address.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";
import { pause } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import { type ListingFlags, type OpenSession, printList, type Session } from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";

interface AddOptions {
  readonly hook?: string;
  readonly hookTimeout?: string;
}

const pollMs = 200;
/** How long to wait for a move, in addition to the hook's timeout. */
const moveMs = 60_000;
const columns = [
  ["ADDRESS", "Address"],
  ["NODE", "Node"],
  ["STATE", "State"],
  ["STANDBYS", "Standbys"],
  ["HOOK", "Hook"],
] as const;

/** Adds `skep swarm address` and its commands. */
export function addAddressCommands(swarm: Command, open: OpenSession): void {
  const address = swarm
    .command("address")
    .description("Manage floating addresses, which move to another node when theirs fails");
  address
    .command("add")
    .description("Add a floating address, or change its hook")
    .argument("<address>", "a free IP address in the hosts' subnet, or a provider's")
    .option("--hook <service>", "the service whose command moves the address at the provider")
    .option("--hook-timeout <duration>", "how long the hook may take (default: 90s)")
    .action((ip: string, options: AddOptions) => add(open(), ip, options));
  address
    .command("ls")
    .alias("list")
    .description("List the floating addresses and their nodes")
    .option("-q, --quiet", "print only the addresses")
    .option("--format <format>", formatHelp)
    .action((options: ListingFlags) => list(open(), options));
  address
    .command("rm")
    .alias("remove")
    .description("Remove a floating address")
    .argument("<address>")
    .action(async (ip: string) => {
      if (!/^[\da-f.:]{3,}$/i.test(ip)) throw invalid("the address", ip, "an IP address");
      const session = open();
      await session.client.addresses.remove(ip);
      session.print(ip);
    });
}

/** Waits until the floating addresses have moved off a drained node. Throws if a move fails. */
export async function awaitAddressesGone(session: Session, nodeId: string): Promise<void> {
  const isHere = ({ NodeID, FormerNodeID }: AddressJson) => [NodeID, FormerNodeID].includes(nodeId);
  // dockerd has no such addresses.
  const remaining = (await waitForMoves(session, isHere).catch(ignoreUnknownRoute)) ?? [];
  for (const { Address, NodeID, Hostname, Problem } of remaining) {
    // The address is assigned to another node, but its move from the local node has not finished.
    if (NodeID !== nodeId)
      throw new Error(`address ${Address}: ${Problem || "it is still moving"}`);
    session.warn(
      `${Hostname} keeps the address ${Address}, because no other node would serve it better`,
    );
  }
}

async function add(session: Session, ip: string, { hook, hookTimeout }: AddOptions): Promise<void> {
  const HookTimeout =
    hookTimeout === undefined ? undefined : parseDuration("--hook-timeout", hookTimeout);
  if (hook === "") throw invalid("--hook", hook, "the name of a service");
  if (HookTimeout === 0) throw invalid("--hook-timeout", String(hookTimeout), "from 1s to 10m");
  const body: AddressSpecJson = { Address: ip, Hook: hook, HookTimeout };
  const { Address } = await session.client.addresses.add(body);
  const [added] = await waitForMoves(session, (address) => address.Address === Address);
  if (added === undefined) throw new Error(`address ${ip} was removed meanwhile`);
  if (added.State !== "held") {
    throw new Error(
      `address ${Address}: ${added.Problem || "it is still moving"}\nThe swarm keeps trying until you run "skep swarm address rm ${Address}".`,
    );
  }
  session.print(`${Address} is on node ${added.Hostname}.`);
  if (added.Standbys.length === 0) session.warn(`no other node could take ${Address} over`);
}

async function list(session: Session, options: ListingFlags): Promise<void> {
  checkFormat(options.format);
  const all = await session.client.addresses.list();
  const rows = all.map((address) => [
    address.Address,
    address.Hostname,
    address.State,
    String(address.Standbys.length),
    address.Hook ?? "",
  ]);
  printList(session, columns, rows, options);
  for (const { Address, Problem } of all)
    if (Problem) session.warn(`address ${Address}: ${Problem}`);
}

/** Waits until the selected addresses have finished moving or timed out, and returns them. */
async function waitForMoves(
  session: Session,
  isSelected: (address: AddressJson) => boolean,
): Promise<AddressJson[]> {
  const startMs = session.now();
  const isAwaited = ({ State, HookTimeout = 0 }: AddressJson) =>
    State === "moving" && session.now() - startMs < moveMs + HookTimeout / 1e6;
  for (;;) {
    const all = await withRetry(session, () => session.client.addresses.list());
    const selected = all.filter(isSelected);
    if (!selected.some(isAwaited) || !(await pause(session.interrupted, pollMs))) return selected;
  }
}
