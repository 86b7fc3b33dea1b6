import type { Clock, Timer } from "../../base/clock.ts";
import { macOf } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { reportedPathsMax } from "../../model/networks/path-verdicts.ts";
import type { AnnouncingLink } from "../../overlay/probes/announcing-link.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import { type Announcements, type Pair, planAnnouncements } from "./plan-announcements.ts";

const roundMs = 500;
/** A new pair is announced in each of its first rounds, since its network may still be coming up. */
const firstRounds = 6;
/** Later announcements repeat at this interval. A neighbour entry survives the loss of one announcement. */
const repeatRounds = 20;
/** The number of rounds that a returning node is given to apply its assignments. */
const returnRounds = 30;

type Link = Pick<AnnouncingLink, "deliver" | "announce" | "close">;

export interface AnnouncerDeps {
  readonly nodeId: string;
  readonly assigned: () => AssignmentSet;
  /** Undefined while the network is not set up. */
  readonly open: (networkId: string) => Link | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Network {
  readonly link: Link;
  readonly announced: Map<string, Pair & { rounds: number }>;
}

/**
 * An "absent" node is out of contact with the leader, so it does not know new tasks and cannot route replies to them.
 * This class sends ARP and neighbour advertisements to the tasks there, which map each local task to this node's MAC
 * address (decision 0193).
 */
export class Announcer {
  readonly #deps: AnnouncerDeps;
  /** For how many more rounds each node counts as absent: Infinity while the leader lists it. */
  readonly #absent = new Map<string, number>();
  readonly #networks = new Map<string, Network>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: AnnouncerDeps) {
    this.#deps = deps;
  }

  /** Sets the leader's list of absent nodes, which stays in effect until a leader sends a new one. */
  setAbsent(nodeIds: readonly string[]): void {
    for (const [id, rounds] of this.#absent) this.#absent.set(id, Math.min(rounds, returnRounds));
    for (const id of nodeIds.slice(0, reportedPathsMax))
      this.#absent.set(id, Number.POSITIVE_INFINITY);
    this.#schedule(0);
  }

  /** Existing announcements stay valid for a while, so a restarted daemon can take over. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const id of this.#networks.keys()) this.#close(id);
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped || this.#absent.size === 0) return;
    this.#timer ??= this.#deps.clock.setTimer(delayMs, () => void this.#runRound());
  }

  async #runRound(): Promise<void> {
    const { assigned, nodeId, log } = this.#deps;
    for (const [id, rounds] of this.#absent) {
      if (rounds === 0) this.#absent.delete(id);
      else this.#absent.set(id, rounds - 1);
    }
    const plans = planAnnouncements(assigned(), nodeId, this.#absent);
    for (const networkId of new Set([...this.#networks.keys(), ...plans.keys()])) {
      await this.#announce(networkId, plans.get(networkId)).catch((err: unknown) => {
        log.debug({ err, networkId }, "cannot announce this node's tasks now");
        this.#close(networkId);
      });
    }
    this.#timer = undefined;
    this.#schedule(roundMs);
  }

  async #announce(networkId: string, plan: Announcements | undefined): Promise<void> {
    const network = this.#networks.get(networkId) ?? this.#open(networkId);
    if (network === undefined) return;
    const { link, announced } = network;
    for (const [key, { source, target }] of announced) {
      if (plan?.pairs.has(key)) continue;
      // Restore the address's own MAC, because it may be reassigned to a task on another node.
      link.announce(source, target, macOf(source.ip));
      announced.delete(key);
    }
    if (plan === undefined) return this.#close(networkId);
    await link.deliver(plan.mac, plan.sources);
    if (this.#isStopped) return;
    for (const [key, pair] of plan.pairs) {
      const rounds = (announced.get(key)?.rounds ?? 0) + 1;
      announced.set(key, { ...pair, rounds });
      if (rounds < firstRounds || rounds % repeatRounds === 0)
        link.announce(pair.source, pair.target, plan.mac);
    }
  }

  #open(networkId: string): Network | undefined {
    const link = this.#isStopped ? undefined : this.#deps.open(networkId);
    if (link !== undefined) this.#networks.set(networkId, { link, announced: new Map() });
    return this.#networks.get(networkId);
  }

  #close(networkId: string): void {
    this.#networks.get(networkId)?.link.close();
    this.#networks.delete(networkId);
  }
}
