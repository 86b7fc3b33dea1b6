import type { Clock, Timer } from "../../base/clock.ts";
import { macOf } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { reportedPathsMax } from "../../model/networks/path-verdicts.ts";
import type { AnnouncingLink } from "../../overlay/probes/announcing-link.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import {
  type Announcements,
  keepsNodeMacs,
  type Pair,
  planAnnouncements,
} from "./plan-announcements.ts";

const roundMs = 500;
/** A pair is announced in so many first rounds, in which its network may still be set up. */
const firstRounds = 6;
/** After that, it is announced once in so many rounds. An entry outlasts the loss of one announcement. */
const repeatRounds = 20;
/** A node that has returned has applied its assignments after so many rounds. */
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

/** Tells the tasks on nodes that get no assignments how to answer this node's tasks (decision 0193). */
export class Announcer {
  readonly #deps: AnnouncerDeps;
  /** For how many more rounds each node counts as absent. */
  readonly #absent = new Map<string, number>();
  readonly #networks = new Map<string, Network>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: AnnouncerDeps) {
    this.#deps = deps;
  }

  /** Takes the leader's list, which holds until a leader sends another. */
  setAbsent(nodeIds: readonly string[]): void {
    for (const [id, rounds] of this.#absent) this.#absent.set(id, Math.min(rounds, returnRounds));
    for (const id of nodeIds.slice(0, reportedPathsMax))
      this.#absent.set(id, Number.POSITIVE_INFINITY);
    this.#schedule(0);
  }

  /** What was announced stays valid for a while, so the next daemon can take over. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const id of this.#networks.keys()) this.#close(id);
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped || this.#absent.size === 0) return;
    this.#timer ??= this.#deps.clock.setTimer(delayMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    const { assigned, nodeId, log } = this.#deps;
    for (const [id, rounds] of this.#absent) {
      const hasReturned = Number.isFinite(rounds);
      if (rounds === 0 || (hasReturned && !keepsNodeMacs(assigned(), id))) this.#absent.delete(id);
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
      // The address may go to a task on another node next.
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
