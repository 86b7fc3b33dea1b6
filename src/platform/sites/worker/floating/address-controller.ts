import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import { linkIndex } from "../../../../base/kernel/bpf.ts";
import type { Logger } from "../../../../base/log.ts";
import { type Random, randomInteger } from "../../../../base/random.ts";
import type { FloatingOrder } from "../../../../gen/skep/FloatingOrder.ts";
import type { FloatingReport } from "../../../../gen/skep/FloatingReport.ts";
import { chooseLink, type LinkAddress, noMac } from "./choose-link.ts";
import { type AssignedAddress, assignAddress, unassignAddress } from "./host-addresses.ts";
import { NeighbourSocket } from "./neighbour-socket.ts";
import { nextStep, type Step } from "./next-step.ts";

/** The number of unanswered probes after which a new address is considered free. */
const checkProbes = 2;
/** The previous holder keeps replying briefly, so an address conflict is reported only after this many rounds. */
const conflictRounds = 8;
/** A node that has failed to take an address leaves it to others for this long. */
const failureBackoffMs = 30_000;
const never = Number.NEGATIVE_INFINITY;

export interface AddressControllerDeps {
  /** The daemon's `ip` option, if set: the only address on which this node publishes ports. */
  readonly hostIp: string | undefined;
  readonly hasSession: () => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Acquires, announces and releases one floating IP address, as commanded by the leader. A command with `checkId` asks
 * for a check that the address is unused. With `hasHook`, the hosting provider routes the address.
 */
export class FloatingAddressController {
  readonly #ip: string;
  readonly #deps: AddressControllerDeps;
  readonly #lastAtMs = { taken: never, announced: never, claimed: never, conflictAnnounced: never };
  #command: FloatingOrder | undefined;
  #assigned: AssignedAddress | undefined;
  #socket: NeighbourSocket | undefined;
  #failure = { text: "", atMs: never };
  #conflictingMac = "";
  /** Consecutive rounds in which another machine did, or did not, reply for the address. */
  #rounds = { answered: 0, unanswered: 0 };

  constructor(ip: string, deps: AddressControllerDeps, inherited?: AssignedAddress) {
    this.#ip = ip;
    this.#deps = deps;
    this.#assigned = inherited;
  }

  get isHeld(): boolean {
    return this.#assigned !== undefined;
  }

  /** Runs one reconciliation round. Never rejects. */
  async reconcile(
    command: FloatingOrder,
    hostAddresses: readonly LinkAddress[],
  ): Promise<FloatingReport> {
    const { clock, log } = this.#deps;
    const { ip, checkId, hasHook } = command;
    if (this.#command && this.#command.role !== command.role)
      this.#lastAtMs.taken = clock.monotonic();
    if (this.#command?.checkId !== checkId) this.stop();
    this.#command = command;
    // The host may have the same address in its own network configuration.
    const staticAddress = this.isHeld
      ? undefined
      : hostAddresses.find(({ address }) => address === ip);
    const link = chooseLink(command, hostAddresses);
    let blocker = this.#findBlocker(link !== undefined, staticAddress !== undefined);
    try {
      if (link !== undefined && blocker === "")
        await this.#applyCommand(command, link, hostAddresses);
      else await this.remove();
    } catch (error) {
      blocker = errorMessage(error);
      if (blocker !== this.#failure.text)
        log.error({ ip, err: blocker }, "a floating address fails");
      this.#failure = { text: blocker, atMs: clock.monotonic() };
    }
    const { answered, unanswered } = this.#rounds;
    const isContested = answered >= (checkId ? 1 : conflictRounds);
    const conflictingMac = staticAddress?.mac ?? (isContested ? this.#conflictingMac : "");
    const isChecked =
      hasHook || blocker !== "" || conflictingMac !== "" || unanswered >= checkProbes;
    return {
      ip,
      isHeld: this.isHeld,
      obstacle: blocker,
      rival: conflictingMac,
      checkId: isChecked ? checkId : "",
    };
  }

  /** Stops probing, but leaves the address assigned to the host. */
  stop(): void {
    this.#socket?.close();
    this.#socket = undefined;
    this.#rounds = { answered: 0, unanswered: 0 };
  }

  async remove(): Promise<void> {
    this.stop();
    await this.#release();
  }

  /** Why this node cannot hold the address, or "". */
  #findBlocker(hasLink: boolean, isStaticAddress: boolean): string {
    const { hostIp, clock } = this.#deps;
    if (isStaticAddress) return "the host has the address as its own";
    if (!hasLink) return "no working link has a subnet with this address";
    if (hostIp !== undefined && hostIp !== this.#ip)
      return `its option ip limits ports to ${hostIp}`;
    return clock.monotonic() - this.#failure.atMs < failureBackoffMs ? this.#failure.text : "";
  }

  async #applyCommand(
    command: FloatingOrder,
    { link, mac }: Pick<LinkAddress, "link" | "mac">,
    hostAddresses: readonly LinkAddress[],
  ): Promise<void> {
    const { ip, role, hasHook, checkId } = command;
    if (role === "FLOATING_STANDBY" && checkId === "") return await this.remove();
    if (this.#socket?.linkIndex !== linkIndex(link)) this.stop();
    // A provider's network may reply for every address, so replies there do not indicate a conflict.
    if (!hasHook) this.#readClaims(hostAddresses);
    if (mac !== noMac) this.#socket ??= new NeighbourSocket(ip, linkIndex(link));
    const step = this.#step(command);
    const isOnLink = hostAddresses.some(
      (address) => address.address === ip && address.link === link,
    );
    if (step === "release") await this.#release();
    else if (!isOnLink || this.#assigned?.hasHook !== hasHook)
      await this.#take({ ip, link, hasHook });
    if (step === "announce") {
      this.#socket?.send("announcement", mac);
      this.#lastAtMs.announced = this.#deps.clock.monotonic();
    }
    if (!hasHook) this.#socket?.send("probe", mac);
  }

  #readClaims(hostAddresses: readonly LinkAddress[]): void {
    if (this.#socket === undefined) return;
    const nowMs = this.#deps.clock.monotonic();
    // Ignore replies from this host's other NICs on the same link.
    const claims = this.#socket
      .readClaims()
      .filter(({ mac }) => !hostAddresses.some((address) => address.mac === mac));
    for (const { mac, isAnnouncement } of claims) {
      this.#conflictingMac = mac;
      this.#lastAtMs.claimed = nowMs;
      if (isAnnouncement) this.#lastAtMs.conflictAnnounced = nowMs;
    }
    const { answered, unanswered } = this.#rounds;
    this.#rounds =
      claims.length > 0
        ? { answered: answered + 1, unanswered: 0 }
        : { answered: 0, unanswered: unanswered + 1 };
  }

  #step({ role, hasHook }: FloatingOrder): Step {
    const { clock, random, hasSession } = this.#deps;
    const nowMs = clock.monotonic();
    return nextStep({
      role,
      hasSession: hasSession(),
      isHeld: this.isHeld,
      takenAgoMs: nowMs - this.#lastAtMs.taken,
      announcedAgoMs: nowMs - this.#lastAtMs.announced,
      claimedAgoMs: nowMs - this.#lastAtMs.claimed,
      conflictAnnouncedAgoMs: nowMs - this.#lastAtMs.conflictAnnounced,
      unanswered: this.#rounds.unanswered,
      probesRequired: hasHook ? 0 : randomInteger(random, 2, 5),
    });
  }

  async #take(address: AssignedAddress): Promise<void> {
    if (this.#assigned?.link !== address.link) await this.#release();
    await assignAddress(address);
    this.#assigned = address;
    this.#lastAtMs.taken = this.#deps.clock.monotonic();
    this.#deps.log.info({ ip: address.ip, link: address.link }, "took a floating address");
  }

  async #release(): Promise<void> {
    if (!this.isHeld) return;
    await unassignAddress(this.#ip);
    this.#assigned = undefined;
    this.#deps.log.info({ ip: this.#ip }, "gave up a floating address");
  }
}
