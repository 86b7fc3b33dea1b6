import { backoffMs } from "../../base/async/backoff.ts";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { pollDelayMs } from "../../base/async/poll-delay.ts";
import type { IpFamily } from "../../base/cidr.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { NftablesEvents } from "../../base/kernel/nftables-events.ts";
import type { Logger } from "../../base/log.ts";
import { VxlanIsolation, type VxlanIsolationOptions } from "../isolation/vxlan-isolation.ts";
import { listJson } from "../kernel/commands.ts";
import type { AddressedLink } from "../kernel/link-info.ts";
import { listLinks } from "../kernel/list-links.ts";
import type { TableFamily } from "../kernel/plan-table.ts";
import { type HostNames, hostNames, hostTablePrefix } from "../names.ts";
import { describeRefusal, type HostProblem } from "./describe-refusal.ts";
import { exceptionChain, planExceptions } from "./exceptions.ts";
import {
  type ClusterTraffic,
  expectedPackets,
  type HostRoute,
  localSubnetOf,
  outgoingLink,
} from "./expected-packets.ts";
import { joinFirewalldZone } from "./firewalld-zone.ts";
import { guardTable, HostForwarding, readForwarding } from "./forwarding.ts";
import { Ipv6Forwarding } from "./ipv6-forwarding.ts";
import { addExceptions, removeExceptions, usesLegacyRules } from "./other-firewalls.ts";
import { containerBridges, hasAttachedContainers } from "./plan-guard.ts";
import { findRefusals } from "./refusals.ts";
import { removeUntrackedVxlan, updateUntrackedVxlan } from "./untracked-vxlan.ts";

export interface HostFirewallOptions {
  /** Unique per daemon on this machine. */
  readonly instance: string;
  /** Names of the bridges of local networks, which users may choose. Read every second. */
  readonly bridges: () => readonly string[];
  /** Whether containers and visitors use IPv6 for lack of IPv4; read every second. */
  readonly isIpv6Only?: () => boolean;
  /** The address and ports that other nodes use; read every second. */
  readonly clusterTraffic: () => ClusterTraffic;
  /** The swarm's VXLAN settings; read every second. Absent if the node is not in a swarm. */
  readonly dataPath?: VxlanIsolationOptions["dataPath"];
  /** Called after another program has deleted this daemon's tables, as `nft flush ruleset` does. */
  readonly onTablesDeleted: () => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** How often nftables' change notifications are read, which needs no child process. */
const eventsMs = 1000;
/** How often the whole firewall is checked, even without notifications. */
const checkMs = 300_000;
/** The check interval on hosts that use iptables-legacy, for which the kernel sends no notifications. */
const legacyCheckMs = 5000;
/** Minimum time between two changes of firewalld's zone, each of which reloads firewalld. */
const zoneIntervalMinMs = 60_000;
/** Delay after the first failure to change the zone, as while firewalld starts. It doubles with each further one. */
const zoneRetries = { initialMs: 5000, maxMs: checkMs };

/** Makes the host forward the packets of Skep's networks, and only those, whichever firewall it uses. */
export class HostFirewall {
  readonly isolation: VxlanIsolation;
  readonly #options: HostFirewallOptions;
  readonly #names: HostNames;
  readonly #forwarding: HostForwarding;
  readonly #ipv6 = new Ipv6Forwarding();
  readonly #run = new CoalescedRun(() => this.#check());
  #events: NftablesEvents | undefined;
  #timer: Timer | undefined;
  #checkedAtMs = 0;
  #nextZoneAtMs = 0;
  #zoneFailures = 0;
  /** The settings of the last check, to detect when they change. */
  #settingsFingerprint = "";
  #problems: readonly HostProblem[] = [];
  #siteProblems: readonly HostProblem[] = [];

  constructor(options: HostFirewallOptions) {
    this.#options = options;
    this.#names = hostNames(options.instance);
    this.#forwarding = new HostForwarding(options.log);
    this.isolation = new VxlanIsolation({
      table: this.#names.isolationTable,
      dataPath: options.dataPath ?? (() => "none"),
      links: () => [`${this.#names.linkPrefix}*`, ...this.#namedBridges()],
      routesIpv6: () => this.#ipv6.isInUse,
      log: options.log,
    });
  }

  /**
   * Turns forwarding on, adds exceptions to the host's firewalls and maintains both. Call this before any network is
   * created.
   */
  async start(): Promise<void> {
    this.#events = new NftablesEvents();
    await this.check();
    this.#schedule();
  }

  /** Stops the checks. If no containers are left, it also restores the host's forwarding and firewalls. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#events?.close();
    this.#events = undefined;
    // Re-enable conntrack for VXLAN: a stateful firewall may need it, and we would no longer notice one starting.
    await this.trackVxlan();
    if (hasAttachedContainers(await listLinks(undefined), this.#namedBridges())) return;
    await this.#forwarding.release();
    await this.#ipv6.release();
    await removeExceptions(exceptionChain(this.#names.linkPrefix), this.#families());
  }

  /** Waits for a running check, then removes the VXLAN `notrack` rules until the next check. */
  async trackVxlan(): Promise<void> {
    await this.#run.idle();
    this.#settingsFingerprint = ""; // Forces that check at the next poll.
    await Promise.all([removeUntrackedVxlan(this.#names.vxlanTable), this.isolation.sync()]);
  }

  /** Traffic that Skep needs but the host's firewall refused at the last check. */
  problems(): readonly HostProblem[] {
    return this.#problems;
  }

  /** The subset of `problems` that blocks clients from reaching the HTTP proxy. */
  siteProblems(): readonly HostProblem[] {
    return this.#siteProblems;
  }

  /** Checks the host's firewall now and adds missing exceptions. */
  check(): Promise<void> {
    return this.#run.request();
  }

  async #check(): Promise<void> {
    this.#checkedAtMs = this.#options.clock.monotonic();
    const { linkPrefix } = this.#names;
    const named = this.#namedBridges();
    const details = new Map((await listLinks(undefined)).map((link) => [link.ifname, link]));
    const addressed = await listJson<AddressedLink>(undefined, "ip", ["addr", "show"]);
    // A link that is in only one of the two listings is being created or deleted.
    const links = addressed.flatMap((link) =>
      details.has(link.ifname) ? { ...details.get(link.ifname), ...link } : [],
    );
    const isOwn = (name: string) => name.startsWith(linkPrefix) || named.includes(name);
    await this.#forwarding.ensure(links);
    await this.#ipv6.ensure(links, isOwn);
    this.#settingsFingerprint = this.#currentFingerprint();
    const otherEngines = containerBridges(links).filter((name) => !isOwn(name));
    const patterns = [`${linkPrefix}*`, ...named];
    await addExceptions(
      exceptionChain(linkPrefix),
      planExceptions(patterns, otherEngines),
      this.#families(),
    );
    await Promise.all([
      updateUntrackedVxlan(this.#names.vxlanTable, this.#options.clusterTraffic()),
      this.isolation.sync(true),
    ]);
    await this.#findProblems(links, patterns);
  }

  async #findProblems(links: readonly AddressedLink[], patterns: readonly string[]): Promise<void> {
    const { clusterTraffic, log } = this.#options;
    const traffic = clusterTraffic();
    const family = this.#outwardFamily();
    const routes = await listJson<HostRoute>(undefined, "ip", [`-${family}`, "route", "show"]);
    const { bridge, linkPrefix } = this.#names;
    const ownLinks = links
      .map(({ ifname }) => ifname)
      .filter((name) => name.startsWith(linkPrefix));
    const outgoing = outgoingLink(routes, [...containerBridges(links), ...ownLinks]);
    const packets = expectedPackets({ links, outgoing, family, bridge, traffic }).filter(
      // The exceptions for IPv6 are added only when the first container needs them.
      (packet) => packet.to === undefined || packet.family !== 6 || this.#ipv6.isInUse,
    );
    const localSubnet = localSubnetOf(links, traffic.address);
    const before = this.#problems.map(({ problem }) => problem);
    let refusals = await findRefusals(packets);
    const isForwardingBlockedByFirewalld = refusals.some(
      ({ firewall, packet }) => firewall === "firewalld" && packet.to,
    );
    if (isForwardingBlockedByFirewalld) {
      await this.#joinZone(patterns);
      refusals = await findRefusals(packets);
    }
    this.#problems = refusals.map((refusal) =>
      describeRefusal(refusal, localSubnet, traffic.wireguardPort),
    );
    this.#siteProblems = this.#problems.filter((_, index) => refusals[index]?.packet.carriesSites);
    for (const { problem, effect, remedy } of this.#problems) {
      if (!before.includes(problem)) log.warn({ effect, remedy }, problem);
    }
  }

  async #joinZone(links: readonly string[]): Promise<void> {
    const now = this.#options.clock.monotonic();
    if (now < this.#nextZoneAtMs) return;
    try {
      await joinFirewalldZone(links);
      this.#nextZoneAtMs = now + zoneIntervalMinMs;
      this.#zoneFailures = 0;
      this.#options.log.info({ links }, "added the containers' links to a zone of firewalld");
    } catch (err) {
      this.#zoneFailures += 1;
      this.#nextZoneAtMs = now + backoffMs(zoneRetries, this.#zoneFailures);
      this.#options.log.warn({ err }, "cannot add the containers' links to a zone of firewalld");
    }
  }

  async #handleEvents(events: NftablesEvents): Promise<void> {
    const { changed, deleted, incomplete: hasMissedEvents } = events.take();
    const { table, localTable, outboundTable, isolationTable } = this.#names;
    await this.isolation.sync(deleted.has(isolationTable));
    if (hasMissedEvents || [table, localTable, outboundTable].some((name) => deleted.has(name))) {
      await this.#options.onTablesDeleted();
    }
    const hasForeignTableChanged = [...changed].some((name) => !name.startsWith(hostTablePrefix));
    const mayRulesHaveChanged =
      hasForeignTableChanged || hasMissedEvents || deleted.has(guardTable);
    const isDue = mayRulesHaveChanged || this.#isCheckDue();
    // `stop` may have been called meanwhile.
    if (isDue && this.#events !== undefined) await this.check();
  }

  /** Whether a check is needed even without a notification from nftables. */
  #isCheckDue(): boolean {
    const now = this.#options.clock.monotonic();
    if (this.#settingsFingerprint !== this.#currentFingerprint()) return true;
    const sinceCheckMs = now - this.#checkedAtMs;
    const isZoneRetryDue = this.#zoneFailures > 0 && now >= this.#nextZoneAtMs;
    if (sinceCheckMs >= checkMs || isZoneRetryDue) return true;
    return sinceCheckMs >= legacyCheckMs && this.#families().some(usesLegacyRules);
  }

  #outwardFamily(): IpFamily {
    return this.#options.isIpv6Only?.() ? 6 : 4;
  }

  #families(): readonly TableFamily[] {
    return this.#ipv6.isInUse ? ["ip", "ip6"] : ["ip"];
  }

  #currentFingerprint(): string {
    const traffic = Object.values(this.#options.clusterTraffic());
    const settings = [readForwarding(), this.#ipv6.setting(), this.#outwardFamily()];
    return [...settings, ...traffic, ...this.#namedBridges()].join();
  }

  /** Bridges of this daemon whose names do not begin with its prefix. */
  #namedBridges(): readonly string[] {
    return this.#options
      .bridges()
      .filter((name) => name !== "" && !name.startsWith(this.#names.linkPrefix));
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(pollDelayMs(this.#options.clock, eventsMs), () => {
      if (this.#events === undefined) return;
      this.#handleEvents(this.#events)
        .catch((err: unknown) => {
          this.#options.log.error({ err }, "cannot open the host's firewall for containers");
        })
        .finally(() => {
          if (this.#timer !== undefined) this.#schedule();
        });
    });
  }
}
