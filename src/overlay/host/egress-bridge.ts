import { mkdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import { errorMessage } from "../../base/errors.ts";
import { macOf, parseSubnet, subnetOf } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { filterLldpLine } from "../../network/isolation/source-rules.ts";
import { addBridgeLine } from "../../network/kernel/bridges.ts";
import { ipBatch, listJson, setSysctls } from "../../network/kernel/commands.ts";
import {
  listRoutes,
  outwardRoutes,
  overlappingRoute,
  routeSubnets,
} from "../../network/kernel/host-routes.ts";
import { type AddressedLink, addressesOf } from "../../network/kernel/link-info.ts";
import { narrowOutwardMtu } from "../../network/kernel/outward-mtu.ts";
import type { HostNames } from "../../network/names.ts";
import { bridgeGateway } from "../state/bridge-addresses.ts";
import { chooseEgressSubnet, overlapWarning } from "./egress-subnet.ts";

export interface EgressBridgeOptions {
  readonly names: HostNames;
  /** The part of --bip for this bridge; "" chooses one that overlaps no route of the host. */
  readonly configuredSubnet: string;
  readonly mtuMax?: number | undefined;
  /** Path of the file that keeps the chosen subnet across reboots; "" for none. */
  readonly subnetFile: string;
  /** Whether any container has an address on the bridge. */
  readonly isUsed: () => boolean;
  readonly log: Logger;
}

/** The bridge that connects tasks with the outside, and the host with their host-mode ports. */
export class EgressBridge {
  readonly #options: EgressBridgeOptions;
  #subnet = "";
  #warning = "";
  #outwardRoutes: readonly string[] = [];
  #outwardMtu: number | undefined;

  constructor(options: EgressBridgeOptions) {
    this.#options = options;
  }

  /**
   * The subnet in CIDR notation, known once `start` has resolved. It changes only while no container uses the bridge.
   */
  get subnet(): string {
    return this.#subnet;
  }

  /** The MTU limit for outbound traffic, if any, as of the last `recheck`. See `narrowOutwardMtu`. */
  get outwardMtu(): number | undefined {
    return this.#outwardMtu;
  }

  /** The remote subnets to which the host has routes, as of the last `recheck`. */
  get outwardRoutes(): readonly string[] {
    return this.#outwardRoutes;
  }

  /** A problem that an administrator should solve, or "". */
  get warning(): string {
    return this.#warning;
  }

  /** Creates the bridge or adopts the existing one. */
  async start(): Promise<void> {
    const { configuredSubnet, isUsed, names } = this.#options;
    const link = await this.#findLink();
    const existingSubnets = addressesOf(link).map((address) => subnetOf(address));
    const [current = ""] = existingSubnets;
    const hasConfiguredSubnet =
      configuredSubnet !== "" && existingSubnets.includes(subnetOf(configuredSubnet));
    // Running containers pin the bridge to its current subnet.
    if (current !== "" && isUsed() && !hasConfiguredSubnet) this.#subnet = current;
    else if (configuredSubnet !== "") this.#subnet = subnetOf(configuredSubnet);
    else {
      const previous = (await this.#loadSavedSubnet()) || current;
      const free = chooseEgressSubnet(previous, await this.readRoutes());
      // If every candidate overlaps a route, the last resort is the subnet of Docker's docker_gwbridge.
      this.#subnet = free || previous || "172.18.0.0/16";
    }
    if (link === undefined)
      await ipBatch(undefined, [addBridgeLine(names.bridge, bridgeGateway(this.#subnet))]);
    await this.#applyAddress(link);
    await this.recheck();
  }

  /** Checks whether the subnet overlaps a newly added host route, and moves to another subnet if possible. */
  async recheck(): Promise<void> {
    const { configuredSubnet, mtuMax, isUsed, log } = this.#options;
    this.#outwardMtu = await narrowOutwardMtu(mtuMax, this.#outwardMtu);
    const routes = await this.readRoutes();
    if (configuredSubnet !== "" && this.#subnet !== subnetOf(configuredSubnet)) {
      if (isUsed()) {
        this.#warning = `WARNING: option --bip is not in force for tasks yet: their bridge keeps ${this.#subnet} until none of them runs on this node`;
        return;
      }
      this.#subnet = subnetOf(configuredSubnet);
      await this.#applyAddress(await this.#findLink());
    }
    const shadowedRoute = overlappingRoute(this.#subnet, routes);
    // The subnet to use from now on; "" if it is fixed by --bip, or none is free.
    const next = configuredSubnet === "" ? chooseEgressSubnet(this.#subnet, routes) : "";
    if (next !== "") await this.#saveSubnet(next);
    if (shadowedRoute === undefined) {
      this.#warning = "";
      return;
    }
    if (next !== "" && !isUsed()) {
      // Set before the next `await`, so that new containers get addresses of the new subnet.
      const before = this.#subnet;
      this.#subnet = next;
      this.#warning = "";
      await this.#applyAddress(await this.#findLink());
      log.info(
        { before, subnet: next },
        "moved the egress bridge to a subnet that overlaps no route of the host",
      );
      return;
    }
    const text = overlapWarning(this.#subnet, shadowedRoute, configuredSubnet !== "");
    if (text !== this.#warning) log.warn({ subnet: this.#subnet }, text);
    this.#warning = text;
  }

  /** Assigns the bridge's address. Previous addresses stay while containers use them as their gateway. */
  async #applyAddress(link: AddressedLink | undefined): Promise<void> {
    const { names, isUsed } = this.#options;
    const gateway = bridgeGateway(this.#subnet);
    const address = `${gateway}/${parseSubnet(this.#subnet).prefix}`;
    const old = isUsed() ? [] : addressesOf(link).filter((candidate) => candidate !== address);
    await ipBatch(undefined, [
      ...old.map((stale) => `addr del ${stale} dev ${names.bridge}`),
      `addr replace ${address} dev ${names.bridge}`,
      `link set ${names.bridge} address ${macOf(gateway)} up`,
      filterLldpLine(names.bridge),
    ]);
    // Needed for connections to published ports on 127.0.0.1.
    setSysctls(undefined, { [`ipv4/conf/${names.bridge}/route_localnet`]: "1" });
  }

  async #findLink(): Promise<AddressedLink | undefined> {
    const links = await listJson<AddressedLink>(undefined, "ip", ["addr", "show"]);
    return links.find(({ ifname }) => ifname === this.#options.names.bridge);
  }

  /** Reads the host routes that the bridge must not overlap, and refreshes `outwardRoutes`. */
  async readRoutes() {
    const { bridge, ingress, localBridgePrefix } = this.#options.names;
    // Ignore the route of the default `bridge` network, which covers the whole --bip range.
    const sharesSubnet = (link: string) =>
      this.#options.configuredSubnet !== "" && link.startsWith(localBridgePrefix);
    const routes = await listRoutes();
    this.#outwardRoutes = outwardRoutes(routes);
    return routeSubnets(routes, (link) => [bridge, ingress].includes(link) || sharesSubnet(link));
  }

  async #loadSavedSubnet(): Promise<string> {
    const { subnetFile } = this.#options;
    if (subnetFile === "") return "";
    try {
      return subnetOf((await readFile(subnetFile, "utf8")).trim());
    } catch {
      return ""; // The file is missing or damaged: choose a subnet again.
    }
  }

  async #saveSubnet(subnet: string): Promise<void> {
    const { subnetFile, log } = this.#options;
    if (subnetFile === "" || subnet === (await this.#loadSavedSubnet())) return;
    try {
      await mkdir(dirname(subnetFile), { recursive: true, mode: 0o700 });
      await writeFileAtomic(subnetFile, `${subnet}\n`, 0o600);
    } catch (error) {
      log.warn({ err: errorMessage(error) }, "cannot save the egress bridge's subnet");
    }
  }
}
