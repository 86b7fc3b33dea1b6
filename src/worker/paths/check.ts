import type { ProbePacket } from "../../overlay/probes/packets.ts";
import type { Probe } from "../../overlay/probes/path-probes.ts";
import {
  type Health,
  initialHealth,
  isHealthy,
  isInDoubt,
  missesMax,
  needsFullSize,
  nextHealth,
  type Verdict,
} from "./health.ts";
import type { CheckPlan, Target } from "./plan-checks.ts";

/** After a loss, a round tries so many pairs of source and target. */
const triesAfterLoss = 3;

/** The rounds of probes for one `CheckPlan`. */
export class Check {
  plan: CheckPlan;
  health: Health = initialHealth;
  readonly token: number;
  /** The answers in this round; undefined if none of its probes has been sent. */
  #answers: Set<`${"full" | "small"} ${ProbePacket["protocol"]}`> | undefined;
  #lastAnswer: ProbePacket | undefined;
  #turn = 0;
  #round = { number: 0, hasFullSize: false };
  /** The number of the last round with full-size probes that has counted. */
  #lastFullSizeRound = Number.NEGATIVE_INFINITY;

  constructor(plan: CheckPlan, token: number) {
    this.plan = plan;
    this.token = token;
  }

  /** Whether its next round should not wait for the regular one. The leader is waiting to hear of a missing host. */
  get isUrgent(): boolean {
    const { answers, misses } = this.health;
    return isInDoubt(this.health) || (this.plan.kind === "host" && answers + misses === 0);
  }

  get isAnswering(): boolean {
    return this.health.answers > 0 && this.health.misses < missesMax;
  }

  /**
   * Begins a round, which is one echo request while all is well. `number` counts the regular rounds, including those
   * that this check has skipped. Returns whether anything could be sent.
   */
  begin(number: number, send: (probe: Probe) => boolean): boolean {
    const hasFullSize =
      this.plan.kind === "path" && needsFullSize(this.health, number - this.#lastFullSizeRound);
    this.#round = { number, hasFullSize };
    const isWell = isHealthy(this.health);
    const protocols = isWell ? (["icmp"] as const) : (["icmp", "tcp"] as const);
    const sizes = hasFullSize && !isWell ? [true, false] : [hasFullSize];
    for (let tries = 0; tries < (isWell ? 1 : triesAfterLoss); tries += 1) {
      const [to, source] = (tries === 0 && this.#lastPair()) || this.#nextPair();
      if (to === undefined || source === undefined) continue;
      const { networkId, ip: target, mtuMax } = to;
      for (const protocol of protocols) {
        for (const isFullSize of sizes) {
          const probe = {
            networkId,
            source,
            target,
            mtuMax,
            protocol,
            isFullSize,
            token: this.token,
          };
          if (send(probe)) this.#answers ??= new Set();
        }
      }
    }
    return this.#answers !== undefined;
  }

  /** An answer that is late counts for the round in which it arrives. */
  hear(answer: ProbePacket): void {
    if (!this.plan.targets.some(({ ip }) => ip === answer.target)) return;
    this.#answers?.add(`${answer.isFullSize ? "full" : "small"} ${answer.protocol}`);
    if (answer.protocol === "icmp" || this.#lastAnswer?.protocol !== "icmp")
      this.#lastAnswer = answer;
  }

  /** Ends the round. Returns whether it has counted, which a loss does not if it `mayBeOwnFault`. */
  end(mayBeOwnFault: boolean): boolean {
    const result = this.#result();
    this.#answers = undefined;
    if (result === undefined || (result !== "open" && mayBeOwnFault)) return false;
    if (this.#round.hasFullSize) this.#lastFullSizeRound = this.#round.number;
    else if (this.plan.kind === "path" && result === "open" && !isHealthy(this.health)) {
      // Small probes cannot show that a path has recovered, so the next round has full-size ones.
      this.#lastFullSizeRound = Number.NEGATIVE_INFINITY;
      return false;
    }
    this.health = nextHealth(this.health, result, this.plan.mustAnswer);
    return true;
  }

  #result(): Verdict | undefined {
    const answers = this.#answers;
    if (answers === undefined) return undefined;
    if (answers.size === 0) return "silent";
    if (!this.#round.hasFullSize || answers.has("full icmp")) return "open";
    // A reset is small and says nothing about the way back, so it counts only where pings are ignored.
    return answers.has("full tcp") && !answers.has("small icmp") ? "open" : "low-mtu";
  }

  #lastPair(): [Target, string] | undefined {
    const { source = "", target } = this.#lastAnswer ?? {};
    const to = this.plan.targets.find(
      ({ ip, sources }) => ip === target && sources.includes(source),
    );
    return to && [to, source];
  }

  #nextPair(): [Target | undefined, string | undefined] {
    const { targets } = this.plan;
    const turn = this.#turn++;
    const index = turn % targets.length;
    const to = targets[index];
    return [to, to?.sources[(index + Math.floor(turn / targets.length)) % to.sources.length]];
  }
}
