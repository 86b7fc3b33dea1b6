import type { Clock } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { outdatedText, outdatedVersionOf } from "../../base/version-skew.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { ReleaseVerdict } from "../../rpc/release-probe.ts";

export interface OutdatedManagersDeps {
  readonly probe: (address: string, signal: AbortSignal) => Promise<ReleaseVerdict>;
  readonly stopping: AbortSignal;
  readonly clock: Pick<Clock, "monotonic">;
  readonly log: Logger;
}

const probeTimeoutMs = 10_000;
/** The pause between two probes of a Raft member that is not admitted. */
const probePauseMs = 500;
/** A manager that has not been found outdated for this long is no longer reported. */
const warningMs = 30_000;

/** Keeps this node from working with managers that are older than the previous release. */
export class OutdatedManagers {
  readonly #deps: OutdatedManagersDeps;
  /** The addresses at which a supported manager has answered. */
  readonly #supported = new Set<string>();
  /** When each address last proved to be outdated. */
  readonly #outdatedAtMs = new Map<string, number>();
  /** The Raft members that the store records as outdated, by node id. */
  readonly #members = new Map<string, { isUpgraded: boolean; nextProbeAtMs: number }>();

  constructor(deps: OutdatedManagersDeps) {
    this.#deps = deps;
  }

  /** Throws FAILED_PRECONDITION if the manager is outdated. It must not register this node, so call this before a session. */
  async checkLeader(address: string, signal: AbortSignal): Promise<void> {
    if (this.#supported.has(address)) return;
    const verdict = await this.#probe(address, signal);
    if (verdict === "outdated") throw failedPrecondition(refusalOf(address));
  }

  /**
   * Whether Raft may exchange messages with this member. Its recorded version changes only under a leader, whose election
   * may need its vote. So a member that is recorded as outdated is admitted once a probe finds it upgraded.
   */
  admitsMember(node: Node | undefined, address: string | undefined): boolean {
    if (node === undefined) return true;
    if (outdatedVersionOf(node.description?.engine?.engineVersion) === undefined) {
      this.#members.delete(node.id);
      return true;
    }
    const member = this.#members.get(node.id) ?? { isUpgraded: false, nextProbeAtMs: 0 };
    this.#members.set(node.id, member);
    const { clock, stopping } = this.#deps;
    const target = address ?? node.managerStatus?.addr;
    if (!member.isUpgraded && target && clock.monotonic() >= member.nextProbeAtMs) {
      member.nextProbeAtMs = Number.POSITIVE_INFINITY;
      const signal = AbortSignal.any([stopping, AbortSignal.timeout(probeTimeoutMs)]);
      void this.#probe(target, signal).then((verdict) => {
        member.isUpgraded = verdict === "supported";
        member.nextProbeAtMs = clock.monotonic() + probePauseMs;
      });
    }
    return member.isUpgraded;
  }

  /** One text for each manager that this node currently refuses. */
  warnings(): string[] {
    const sinceMs = this.#deps.clock.monotonic() - warningMs;
    return [...this.#outdatedAtMs]
      .filter(([, atMs]) => atMs > sinceMs)
      .map(([address]) => refusalOf(address));
  }

  async #probe(address: string, signal: AbortSignal): Promise<ReleaseVerdict> {
    const { probe, clock, log } = this.#deps;
    const verdict = await probe(address, signal);
    if (verdict === "supported") {
      this.#supported.add(address);
      this.#outdatedAtMs.delete(address);
    } else if (verdict === "outdated") {
      if (!this.#outdatedAtMs.has(address))
        log.error({ reason: refusalOf(address) }, "this node refuses a manager");
      this.#supported.delete(address);
      this.#outdatedAtMs.set(address, clock.monotonic());
    }
    return verdict;
  }
}

function refusalOf(address: string): string {
  return outdatedText(`the manager at ${address}`);
}
