import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { RouterOptions } from "../isolation/source-guard.ts";
import { ipBatch, runIn } from "../kernel/commands.ts";
import { addGatewayAddress, enableIpv6, kernelHasIpv6 } from "../kernel/ipv6-links.ts";
import { namespaceExists } from "../kernel/namespace-file.ts";
import { RuleTable } from "../kernel/rule-table.ts";
import { hostAddresses, isForContainers } from "../ports/host-addresses.ts";
import { RepairTimer } from "../repair-timer.ts";
import { defaultRouteSources, nextIsIpv6Only } from "./connectivity.ts";
import { acceptsIpv6, configuredLinks, gatewayBridges } from "./observed-links.ts";
import {
  type OutboundLink,
  outboundRules,
  outboundSubnet,
  planAddition,
  planRemoval,
  planReturnRoute,
} from "./plan-outbound.ts";

/** What the networks of the swarm and those of the node need to connect containers on an IPv6-only host. */
export interface OutboundOptions {
  readonly outbound?: Pick<OutboundIpv6, "isIpv6Only" | "connect"> | undefined;
}

export interface OutboundIpv6Options extends RouterOptions {
  readonly table: string;
  /** At most one link for each container; read at each use. */
  readonly links: () => readonly OutboundLink[];
  /** The network namespaces of all containers; read at each use. */
  readonly namespaces: () => readonly string[];
  /** The bridges of local networks; read at each use. */
  readonly bridges: () => readonly string[];
  /** Syncs the anti-spoofing rules, which allow outbound addresses while `isIpv6Only` holds. */
  readonly syncSourceGuards: () => Promise<unknown>;
  /** Makes the host forward IPv6; called when a bridge has become an IPv6 gateway. */
  readonly forwardIpv6: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * While the host is IPv6-only, gives each container an IPv6 address for outbound connections (decision 0027). It stores
 * nothing: the addresses are derived from the IPv4 addresses, and are read back from the kernel.
 */
export class OutboundIpv6 {
  readonly #options: OutboundIpv6Options;
  readonly #table: RuleTable;
  readonly #timer: RepairTimer;
  readonly #mutex = new KeyedMutex();
  /** The host's addresses as of the last `detect`. Listing them is too slow for each start of a container. */
  #addresses: readonly string[] = [];
  #isIpv6Only = false;
  /** Whether the kernel may have outbound addresses or rules, such as those of a previous daemon. */
  #mayBeInUse = true;
  #fault: string | undefined;

  constructor(options: OutboundIpv6Options) {
    this.#options = options;
    this.#table = new RuleTable(undefined, options.table, "ip6");
    this.#timer = new RepairTimer(options.clock, () => this.repair());
  }

  /** As of the last `detect`, `connect` or `repair`. */
  get isIpv6Only(): boolean {
    return this.#isIpv6Only;
  }

  /** Why some containers lack their outbound address; undefined if all have it. */
  get fault(): string | undefined {
    return this.#fault;
  }

  /** Updates `isIpv6Only`. Call this before the first anti-spoofing rule is made. */
  async detect(): Promise<void> {
    const bridges = this.#options.bridges();
    this.#addresses = hostAddresses((link) => !isForContainers(link) && !bridges.includes(link));
    await this.#followRoutes();
  }

  /** Call this once the sandboxes of a previous daemon have been adopted. */
  async start(): Promise<void> {
    await this.repair();
    this.#timer.start();
  }

  /** Running containers keep their addresses, and the rules stay for them. */
  async stop(): Promise<void> {
    this.#timer.stop();
    await this.#change(async () => {
      if (this.#options.links().length === 0) await this.#table.remove();
    });
  }

  /** Call this when a container has got the link by which it reaches the outside. Never rejects: see `fault`. */
  connect(link: OutboundLink): Promise<void> {
    return this.#change(async () => {
      if (await this.#followRoutes()) await this.#syncAll();
      if (this.#isIpv6Only) await this.#add([link], () => false);
    });
  }

  /** Follows a change of the host's routes, and restores what other programs have removed. Never rejects. */
  repair(): Promise<void> {
    return this.#change(async () => {
      await this.detect();
      await this.#syncAll();
    });
  }

  #change(change: () => Promise<void>): Promise<void> {
    return this.#mutex.run("", change).catch((err: unknown) => {
      if (this.#fault === undefined)
        this.#options.log.error({ err }, "cannot set up outbound IPv6 for containers");
      this.#fault = errorMessage(err);
    });
  }

  /** Resolves with whether `isIpv6Only` has changed. */
  async #followRoutes(): Promise<boolean> {
    const sources = { ofDefaultRoutes: await defaultRouteSources(), ofLinks: this.#addresses };
    const isIpv6Only = nextIsIpv6Only(this.#isIpv6Only, sources);
    if (isIpv6Only === this.#isIpv6Only) return false;
    this.#isIpv6Only = isIpv6Only;
    const text = isIpv6Only ? "this host is IPv6-only" : "this host is no longer IPv6-only";
    this.#options.log.info({}, text);
    return true;
  }

  async #syncAll(): Promise<void> {
    const { links, namespaces, isRouter = () => false } = this.#options;
    if (this.#isIpv6Only) {
      await this.#table.detectDrift();
      // A running container with NET_ADMIN manages its own routes. A new default route could bypass its VPN.
      await this.#add(links(), isRouter);
    } else if (this.#mayBeInUse) {
      const sandboxes = namespaces().map((namespacePath) => ({ namespacePath }));
      await forEachSandbox(sandboxes, ({ namespacePath }) =>
        ipBatch(namespacePath, configuredLinks(namespacePath).flatMap(planRemoval)),
      );
      if (kernelHasIpv6())
        await runIn(undefined, "ip", ["-6", "route", "flush", "root", outboundSubnet]);
      await this.#table.remove();
      this.#mayBeInUse = false;
    }
    this.#fault = undefined;
  }

  async #add(
    links: readonly OutboundLink[],
    isLeftAlone: (path: string) => boolean,
  ): Promise<void> {
    const { syncSourceGuards, forwardIpv6 } = this.#options;
    const usable = links.filter((link) => namespaceExists(link.namespacePath) && acceptsIpv6(link));
    if (usable.length === 0) return;
    this.#mayBeInUse = true;
    // The rules come first, so that no address is ever unprotected.
    await Promise.all([this.#table.apply(outboundRules), syncSourceGuards()]);
    const bridges = new Set(usable.map(({ bridge }) => bridge));
    for (const bridge of gatewayBridges()) bridges.delete(bridge);
    for (const bridge of bridges) await addGatewayAddress(bridge);
    if (bridges.size > 0) await forwardIpv6();
    await ipBatch(undefined, usable.map(planReturnRoute));
    await forEachSandbox(usable, async (link) => {
      const { namespacePath } = link;
      if (configuredLinks(namespacePath).length > 0 || isLeftAlone(namespacePath)) return;
      enableIpv6(namespacePath, link.link);
      await ipBatch(namespacePath, planAddition(link));
    });
  }
}

/** Tries all sandboxes, and then throws the first error of one that still exists. */
async function forEachSandbox<T extends { readonly namespacePath: string }>(
  sandboxes: readonly T[],
  change: (sandbox: T) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  for (const sandbox of sandboxes) {
    try {
      await change(sandbox);
    } catch (error) {
      if (namespaceExists(sandbox.namespacePath)) errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
