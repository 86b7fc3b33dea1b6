import { networkInterfaces } from "node:os";
import { pollDelayMs } from "../../base/async/poll-delay.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import { linkIndex } from "../../base/kernel/bpf.ts";
import type { Logger } from "../../base/log.ts";
import { detectAgain } from "../config/address-origins.ts";
import type { MemberState } from "../state/member-file.ts";
import type { SwarmMember } from "../state/swarm-view.ts";

const checkMs = 3_000;
/** A manager that has just started still has the states that the nodes had before. */
const settleMs = 60_000;

export interface AddressFollowerDeps {
  readonly node: Pick<SwarmMember, "manager" | "worker">;
  readonly record: {
    readonly state: MemberState;
    change(change: Partial<MemberState>): Promise<void>;
  };
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Gives the node the address that its host has now, as after a boot with DHCP, and tells the swarm (decision 0074). */
export class AddressFollower {
  readonly #deps: AddressFollowerDeps;
  #timer: Timer | undefined;
  #checking: Promise<void> = Promise.resolve();
  #isAnnouncing = false;
  #sinceMs: number;

  constructor(deps: AddressFollowerDeps) {
    this.#deps = deps;
    this.#sinceMs = deps.clock.monotonic();
    deps.stopping.addEventListener("abort", () => this.#timer?.cancel());
  }

  /** Resolves after the first check. Further ones follow until the node stops. */
  start(): Promise<void> {
    const { clock, stopping, log } = this.#deps;
    this.#checking = this.#check()
      .catch((error: unknown) =>
        log.warn({ err: errorMessage(error) }, "could not store this node's addresses"),
      )
      .finally(() => {
        if (!stopping.aborted)
          this.#timer = clock.setTimer(pollDelayMs(clock, checkMs), () => void this.start());
      });
    return this.#checking;
  }

  /** Resolves when it does not write the member file. */
  idle(): Promise<void> {
    return this.#checking;
  }

  async #check(): Promise<void> {
    const { node, record, clock, log } = this.#deps;
    const before = record.state;
    const exists = (link: string) => linkIndex(link) !== 0;
    // A floating address is no substitute for one that the host has lost.
    const own = Object.entries(networkInterfaces()).map(([link, entries]) => [
      link,
      entries?.filter(({ address }) => !node.worker()?.platform?.edge.floating.holds(address)),
    ]);
    const now = detectAgain(before, { interfaces: Object.fromEntries(own), exists });
    const hasMoved = now.advertiseAddress !== before.advertiseAddress;
    if (hasMoved || now.dataPathAddress !== before.dataPathAddress) {
      const { advertiseAddress, dataPathAddress } = now;
      log.info({ advertiseAddress, dataPathAddress }, "this node has a new address");
      this.#sinceMs = clock.monotonic();
      const movedFrom =
        hasMoved && before.raftId !== 0 ? before.advertiseAddress : before.movedFrom;
      const saved = record.change({ ...now, movedFrom });
      node.worker()?.describeAgain();
      await saved;
    } else if (before.origins === undefined && now.origins !== undefined) {
      await record.change(now);
    }
    if (record.state.movedFrom !== undefined) await this.#finishMove();
  }

  /** A manager has moved when Raft has its address, and all nodes have found it. */
  async #finishMove(): Promise<void> {
    const { node, record, clock, log } = this.#deps;
    const { nodeId, advertiseAddress } = record.state;
    const manager = node.manager();
    if (manager === undefined) return;
    const isKnown = manager
      .peers()
      .some((peer) => peer.nodeId === nodeId && peer.address === advertiseAddress);
    if (isKnown) {
      const isDone = [...manager.store.view().all("node")].every(
        ({ status }) => status?.state === "READY_NODE",
      );
      const isSettled = clock.monotonic() - this.#sinceMs > settleMs;
      if (isDone && isSettled) await record.change({ movedFrom: undefined });
    } else if (!this.#isAnnouncing) {
      this.#isAnnouncing = true;
      manager
        .announceAddress(advertiseAddress)
        .catch((error: unknown) =>
          log.debug(
            { err: errorMessage(error) },
            "the managers have not taken this one's new address yet",
          ),
        )
        .finally(() => {
          this.#isAnnouncing = false;
        });
    }
  }
}
