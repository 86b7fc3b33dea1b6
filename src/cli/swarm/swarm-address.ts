import type { Command } from "commander";
import type { AddressSpecJson } from "../../api/wire/swarm-address.ts";
import { waitForMoves } from "../../operations/nodes/floating-addresses.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import { type ListingFlags, type OpenSession, printList, type Session } from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";

interface AddOptions {
  readonly hook?: string;
  readonly hookTimeout?: string;
}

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
