import { Backoff } from "../../base/async/backoff.ts";
import { pollDelayMs } from "../../base/async/poll-delay.ts";
import { slowdownOf } from "../../base/async/slowdown.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { newId } from "../../base/ids.ts";
import { formatHostPort, isLoopback, splitHostPort } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { type Random, randomSample } from "../../base/random.ts";
import { defaultSwarmPort, workerImagePort } from "../../model/defaults.ts";
import type { AddressBook } from "./address-book.ts";
import type { Announcement, Contact, ManagerAddress } from "./announcement.ts";
import { withoutOutdated } from "./choose-address.ts";
import type { AnnouncementHandler } from "./exchange-announcements.ts";
import { Hints } from "./hints.ts";

/** Discovery starts at the second check that finds something missing, so that an election does not start it. */
const checkMs = 3_000;
const roundBackoff = { initialMs: 2_000, maxMs: 20_000 };
/** The pause after a round, before a new hint may start the next. */
const pauseMs = 250;
/** The time for a connection and its reply. */
const contactMs = 3_000;
/** A round tries this many hosts besides the managers and the hints. A larger cluster takes several rounds. */
const hostsPerRoundMax = 16;
/** A round skips addresses beyond this number. */
const contactsPerRoundMax = 128;

/** What a node knows about the rest of its cluster. */
export interface DiscoveryState {
  /** The recorded addresses of the managers. A manager is listed twice if Raft and the leader's last message differ. */
  readonly managers: readonly ManagerAddress[];
  /** The recorded IP addresses of nodes, including this one, and whether a search should try them. */
  readonly hosts: readonly { readonly ip: string; readonly isMissing: boolean }[];
  /** Whether this node lacks a leader, or knows of a node that is missing. */
  readonly isIncomplete: boolean;
  /** The "host:port" of leaders whose state is older than one that this node has seen. */
  readonly outdated: readonly string[];
}

export interface DiscoveryDeps {
  readonly nodeId: string;
  readonly book: AddressBook;
  /** Undefined while the node must not contact others, such as when it is locked. */
  readonly state: () => DiscoveryState | undefined;
  readonly contact: (
    address: string,
    own: Announcement,
    signal: AbortSignal,
  ) => Promise<Contact | undefined>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Finds managers whose addresses have changed, without a leader (decision 0074). While something is missing, it
 * exchanges announcements with every address that it knows, and with those that the replies name.
 */
export class DiscoveryLoop {
  readonly #deps: DiscoveryDeps;
  readonly #instanceId: string;
  readonly #hints = new Hints();
  readonly #backoff: Backoff;
  readonly #stop = new AbortController();
  #timer: Timer | undefined;
  #isStarted = false;
  #wasIncomplete = false;
  #isWoken = false;
  #isSearching = false;
  #hasMoved = false;
  #twin: string | undefined;

  constructor(deps: DiscoveryDeps) {
    this.#deps = deps;
    this.#instanceId = newId(deps.random);
    this.#backoff = new Backoff({ ...roundBackoff, random: deps.random });
  }

  /** The address at which the last round has found another machine that runs as this node. */
  get twin(): string | undefined {
    return this.#twin;
  }

  start(): void {
    this.#isStarted = true;
    this.#schedule(0);
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  /** Starts a round soon, even if nothing seems to be missing. */
  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#backoff.reset();
    if (this.#isStarted && !this.#isSearching) this.#schedule(pauseMs);
  }

  /** Like `wake`, but the round also tries the nodes that still seem connected, which may not have noticed yet. */
  announceMove(): void {
    this.#hasMoved = true;
    this.wake();
  }

  /** Replies to another node's announcement, and verifies any new address in it. */
  readonly handle: AnnouncementHandler = ({ nodeId, sourceIp }, announcement) => {
    const own = this.#announcement(this.#deps.state() ?? { managers: [] });
    // A manager behind NAT may not know that its address has changed. The source of its connection shows that.
    const atSource = announcement.managers
      .filter((manager) => manager.nodeId === nodeId && sourceIp !== "")
      .map(({ address }) => ({ nodeId, address: withHost(address, sourceIp) }));
    const hints = differing([...announcement.managers, ...atSource], own.managers);
    if (this.#hints.receive(nodeId, hints)) this.wake();
    return own;
  };

  /** Runs a round that also tries addresses from a user, and resolves with the nodes that have answered. */
  async search(addresses: readonly string[]): Promise<Contact[]> {
    const { nodeId, book, log } = this.#deps;
    const before = this.#deps.state();
    if (before === undefined) return [];
    const own = this.#announcement(before);
    const contacts = await this.#contactAll([...addresses, ...this.#targets(before, own)], own);
    const state = this.#deps.state();
    if (state === undefined || this.#stop.signal.aborted) return contacts;
    const outdated = state.outdated.filter((address) => !addresses.includes(address));
    const usable = withoutOutdated(contacts, outdated);
    const moved = book.update(state.managers, usable);
    for (const manager of moved) log.info(manager, "found a manager at another address");
    // Another round passes the new addresses on.
    if (moved.length > 0) this.wake();
    const twin = contacts.find(
      ({ nodeId: id, announcement }) =>
        id === nodeId && announcement && announcement.instanceId !== this.#instanceId,
    )?.address;
    if (twin !== undefined && twin !== this.#twin)
      log.error({ address: twin }, "another machine runs as this node");
    this.#twin = twin;
    return contacts;
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#stop.signal.aborted)
      this.#timer = this.#deps.clock.setTimer(delayMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { clock, book } = this.#deps;
    const state = this.#deps.state();
    if (state !== undefined) this.#hints.setRecorded(state.hosts.map(({ ip }) => ip));
    const hasStaleRecord = state?.managers.some((one) => book.resolve(one) !== one.address);
    const isIncomplete = state?.isIncomplete === true || hasStaleRecord === true;
    const isDue = this.#isWoken || (isIncomplete && this.#wasIncomplete);
    this.#wasIncomplete = isIncomplete;
    this.#isWoken = false;
    if (!isIncomplete) this.#backoff.reset();
    if (!isIncomplete) this.#twin = undefined;
    if (!isDue) return this.#schedule(pollDelayMs(clock, checkMs));
    this.#isSearching = true;
    await this.search([]);
    this.#isSearching = false;
    this.#schedule(this.#isWoken ? pauseMs : this.#backoff.nextMs() * slowdownOf(clock));
  }

  #announcement(state: Pick<DiscoveryState, "managers">): Announcement {
    const managers = state.managers
      .filter(({ nodeId }) => nodeId !== "")
      .map((record) => ({ nodeId: record.nodeId, address: this.#deps.book.resolve(record) }));
    return { instanceId: this.#instanceId, managers };
  }

  #targets({ managers, hosts, isIncomplete }: DiscoveryState, own: Announcement): string[] {
    const hasMoved = this.#hasMoved;
    this.#hasMoved = false;
    const missing = hosts.flatMap(({ ip, isMissing }) => (isMissing || hasMoved ? ip : []));
    const ips = [...new Set(isIncomplete || hasMoved ? [...missing, ...this.#hints.former()] : [])];
    const ports = nodePorts(managers);
    const remote = ips.filter((ip) => ip !== "" && !isLoopback(ip));
    return [
      // The recorded addresses too, since the one in use may have been that of a clone which is gone.
      ...[...own.managers, ...managers].flatMap(({ nodeId, address }) =>
        nodeId === this.#deps.nodeId || nodeId === "" ? [] : address,
      ),
      ...this.#hints.received(),
      ...randomSample(this.#deps.random, remote, hostsPerRoundMax).flatMap((ip) =>
        ports.map((port) => formatHostPort(ip, port)),
      ),
    ];
  }

  /** Contacts the addresses concurrently, and follows the addresses in the replies. */
  async #contactAll(addresses: readonly string[], own: Announcement): Promise<Contact[]> {
    const { clock } = this.#deps;
    const tried = new Set<string>();
    const contacts: Contact[] = [];
    const visit = async (address: string): Promise<void> => {
      if (tried.has(address) || tried.size >= contactsPerRoundMax) return;
      tried.add(address);
      const timeout = new AbortController();
      const timer = clock.setTimer(contactMs * slowdownOf(clock), () => timeout.abort());
      const signal = AbortSignal.any([this.#stop.signal, timeout.signal]);
      const contact = await this.#deps.contact(address, own, signal);
      timer.cancel();
      timeout.abort(); // lets the combined signal be collected
      if (contact === undefined) return;
      contacts.push(contact);
      await Promise.all(differing(contact.announcement?.managers ?? [], own.managers).map(visit));
    };
    await Promise.all(addresses.map(visit));
    return contacts;
  }
}

/** The ports at which a host may be a node. DHCP may have given a manager's address to a worker, or the reverse. */
export function nodePorts(managers: readonly ManagerAddress[]): number[] {
  const managerPorts = managers.map(({ address }) => splitHostPort(address, defaultSwarmPort).port);
  return [...new Set([defaultSwarmPort, workerImagePort, ...managerPorts])];
}

/**
 * The addresses in `claimed` that differ from those in `known`. Managers that are not known are ignored: they may belong
 * to a cluster that was restored from a backup of this one, which has the same root CA.
 */
function differing(claimed: readonly ManagerAddress[], known: readonly ManagerAddress[]): string[] {
  return claimed.flatMap(({ nodeId, address }) => {
    const records = known.filter((manager) => manager.nodeId === nodeId);
    return records.some((manager) => manager.address !== address) ? address : [];
  });
}

function withHost(address: string, host: string): string {
  return formatHostPort(host, splitHostPort(address, 0).port);
}
