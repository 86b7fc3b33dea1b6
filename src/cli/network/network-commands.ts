import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import { compareNames } from "../../base/lists.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { shortId } from "../../client/text/units.ts";
import { invalid, parseLabels } from "../../project/values/values.ts";
import { ipamConfigs, type SubnetFlags } from "../input/subnets.ts";
import { addNetworkCheckCommand } from "../node/network-check.ts";
import { addInspect } from "../output/inspect.ts";
import {
  collect,
  filterQuery,
  forEachName,
  type ListingFlags,
  labelsText,
  type OpenSession,
  onEachName,
  printList,
} from "../session.ts";
import { requireNetworkFlags } from "../swarm/swarm-networks.ts";
import { formatHelp } from "../text/list.ts";

interface CreateOptions extends SubnetFlags {
  driver: string;
  scope?: string;
  configOnly?: boolean;
  configFrom?: string;
  ipamDriver: string;
  ipamOpt?: string[];
  ipv6?: boolean;
  internal?: boolean;
  attachable?: boolean;
  ingress?: boolean;
  label?: string[];
  opt?: string[];
}

const columns = [
  ["NETWORK ID", "ID"],
  ["NAME", "Name"],
  ["DRIVER", "Driver"],
  ["SCOPE", "Scope"],
  ["INTERNAL", "Internal", "hidden"],
  ["IPV6", "IPv6", "hidden"],
  ["LABELS", "Labels", "hidden"],
  ["CREATED AT", "CreatedAt", "hidden"],
] as const;

/** Adds the commands of `skep network`. */
export function addNetworkCommands(program: Command, open: OpenSession): void {
  const network = program.command("network").description("Manage networks");
  addNetworkCheckCommand(network, open);
  network
    .command("create")
    .description("Create a network")
    .argument("<name>")
    .option(
      "-d, --driver <driver>",
      "overlay for the whole swarm; bridge, macvlan or ipvlan for one node",
      "overlay",
    )
    .option("--scope <scope>", "swarm lets services use a bridge, macvlan or ipvlan network")
    .option("--config-only", "only store subnets and options on this node, for --config-from")
    .option("--config-from <network>", "take subnets and options from a --config-only network")
    .option("--subnet <cidr>", "subnet of the network", collect)
    .option("--gateway <ip>", "gateway address of the subnet", collect)
    .option("--ip-range <cidr>", "range of the subnet to assign addresses from", collect)
    .option("--aux-address <name=ip>", "reserve an address, which no container gets", collect)
    .option("--ipam-driver <driver>", "driver that manages the addresses", "default")
    .option("--ipam-opt <option>", "option of the IPAM driver, key=value", collect)
    .option("--ipv6", "enable IPv6")
    .option("--internal", "do not connect the network to the outside")
    .option("--attachable", "allow standalone containers on the network")
    .option("--ingress", "use the network for the routing mesh")
    .option("--label <label>", "add a label, key=value", collect)
    .option("-o, --opt <option>", "option of the driver, key=value", collect)
    .action(async (name: string, options: CreateOptions) => {
      const session = open();
      if (options.driver === "") throw invalid("--driver", "", "overlay or bridge, or omitted");
      const { scope, configFrom } = options;
      const canBeLocal = options.driver !== "overlay" || options.configOnly;
      const isValidScope = scope === "swarm" || (scope === "local" && canBeLocal);
      if (scope !== undefined && !isValidScope) {
        throw invalid("--scope", scope, "swarm, or local for a driver other than overlay");
      }
      if (configFrom === "") throw invalid("--config-from", "", "the name of a network");
      const { Id, Warning } = await session.client.networks.create(
        {
          Name: name,
          Driver: options.driver,
          Scope: scope,
          ConfigOnly: options.configOnly,
          ConfigFrom: configFrom === undefined ? undefined : { Network: configFrom },
          EnableIPv6: options.ipv6 ?? false,
          Internal: options.internal ?? false,
          Attachable: options.attachable ?? false,
          Ingress: options.ingress ?? false,
          Labels: parseLabels("--label", options.label ?? []),
          Options: parseLabels("--opt", options.opt ?? []),
          IPAM: {
            Driver: options.ipamDriver,
            Options: parseLabels("--ipam-opt", options.ipamOpt ?? []),
            Config: ipamConfigs(options),
          },
        },
        { onWarning: session.warn },
      );
      if (Warning) session.warn(Warning);
      session.print(Id);
    });
  network
    .command("ls")
    .alias("list")
    .description("List networks")
    .option("-f, --filter <filter>", "filter by key=value, such as name=web", collect)
    .option("-q, --quiet", "print only IDs")
    .option("--no-trunc", "do not shorten IDs")
    .option("--format <format>", formatHelp)
    .action(async (options: ListingFlags) => {
      const session = open();
      const filters = filterQuery(options.filter);
      const networks = await session.client.networks.list({ filters });
      networks.sort((a, b) => compareNames(a.Name, b.Name));
      const rows = networks.map((listed) => [
        options.trunc ? shortId(listed.Id) : listed.Id,
        listed.Name,
        listed.Driver,
        listed.Scope,
        String(listed.Internal),
        String(listed.EnableIPv6),
        labelsText(listed.Labels ?? {}),
        listed.Created,
      ]);
      printList(session, columns, rows, options);
    });
  addInspect(network, open, {
    description: "Show details of networks",
    argument: "<network...>",
    get: (session, name, { verbose = false }) => session.client.networks.inspect(name, { verbose }),
  }).option("-v, --verbose", "include services and tasks");
  network
    .command("update")
    .description("Turn the encryption of overlay networks on or off, while their services run")
    .argument("<network...>")
    .option("--encrypted", "send the traffic between nodes through WireGuard")
    .option("--no-encrypted", "send it in the clear")
    .action(async (names: string[], { encrypted }: { encrypted?: boolean }) => {
      const session = open();
      if (encrypted === undefined) throw invalidArgument("give --encrypted or --no-encrypted");
      await requireNetworkFlags(session, { encrypted });
      await forEachName(session, names, async (name) => {
        const body = { Encrypted: encrypted };
        await session.client.networks.update(name, body);
        return name;
      });
    });
  network
    .command("rm")
    .alias("remove")
    .description("Remove networks")
    .argument("<network...>")
    .option("-f, --force", "do not fail when a network does not exist")
    .action(
      onEachName(open, ({ client }, name, { force }: { force?: boolean }) =>
        client.networks.remove(name).catch(force ? ignoring(404) : undefined),
      ),
    );
}
