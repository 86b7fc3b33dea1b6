import { setStarvationAwareTimer } from "../../base/async/starvation-aware-timer.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { copiedNodeText } from "../../model/copied-node.ts";
import type { Store } from "../../store/store.ts";

/** An agent that does not answer in this time counts as gone. */
const responseTimeoutMs = 5_000;
/** The timeout runs in steps, so that a stall of this process uses up only one of them. */
const responseTimeoutSteps = 5;

export interface CloneDetectorDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** The agent that has a node's session, or wants one. */
export interface Caller {
  readonly sessionId: string;
  /** The agent's IP address. */
  readonly address: string;
}

interface Holder extends Caller {
  /** The roll call (liveness challenge) in progress. */
  call?: { readonly id: string; readonly isPresent: Promise<boolean> } | undefined;
  /** Ends the roll call with its result. */
  settle?: (isPresent: boolean) => void;
}

/**
 * Prevents a cloned machine from taking over the original node's session. While a session stream is open, a second
 * agent with the same node id must wait for a roll call: a challenge that the session's holder echoes if it is still
 * alive (decision 0074).
 */
export class CloneDetector {
  readonly #deps: CloneDetectorDeps;
  readonly #onCall: (nodeId: string) => void;
  readonly #holders = new Map<string, Holder>();

  /** `onCall` must trigger a session message to the node, which carries the roll call. */
  constructor(deps: CloneDetectorDeps, onCall: (nodeId: string) => void) {
    this.#deps = deps;
    this.#onCall = onCall;
  }

  /** Records who has the node's session, until `closed`. */
  trackSession(nodeId: string, caller: Caller, closed: AbortSignal): void {
    if (closed.aborted) return;
    const holder: Holder = { ...caller };
    this.#holders.set(nodeId, holder);
    closed.addEventListener("abort", () => {
      if (this.#holders.get(nodeId) === holder) this.#holders.delete(nodeId);
      holder.settle?.(false);
    });
  }

  /** Whether the stream of the node's session is open. */
  isConnected(nodeId: string): boolean {
    return this.#holders.has(nodeId);
  }

  /** Resolves when the caller may open a session. Throws PERMISSION_DENIED if the node runs on another machine. */
  async admit(nodeId: string, { sessionId, address }: Caller): Promise<void> {
    const holder = this.#holders.get(nodeId);
    if (holder === undefined) return;
    if (holder.sessionId === sessionId && holder.address === address) return;
    holder.call ??= this.#startRollCall(holder);
    const { isPresent } = holder.call;
    this.#onCall(nodeId);
    if (!(await isPresent)) return;
    const { store, log } = this.#deps;
    log.warn(
      { nodeId, address },
      "refused a machine that has a copy of a running node's data root",
    );
    const originalAddress = store.view().get("node", nodeId)?.status?.addr || holder.address;
    // The refusal is final: a clone that kept retrying would take over at the next restart of the original.
    const details = { refused: "node", final: "yes", original: originalAddress };
    throw new ClusterError("PERMISSION_DENIED", copiedNodeText(nodeId, originalAddress), {
      details,
    });
  }

  /** The session message field that carries a pending roll call. */
  sessionFieldsFor(nodeId: string): { rollCall?: string } {
    const call = this.#holders.get(nodeId)?.call;
    return call === undefined ? {} : { rollCall: call.id };
  }

  recordResponse(nodeId: string, id: string): void {
    const holder = this.#holders.get(nodeId);
    if (holder?.call?.id === id) holder.settle?.(true);
  }

  #startRollCall(holder: Holder): NonNullable<Holder["call"]> {
    const isPresent = new Promise<boolean>((resolve) => {
      const timer = setStarvationAwareTimer(
        this.#deps.clock,
        responseTimeoutMs,
        responseTimeoutSteps,
        () => holder.settle?.(false),
      );
      holder.settle = (hasAnswered) => {
        timer.cancel();
        holder.call = undefined;
        resolve(hasAnswered);
      };
    });
    return { id: newId(this.#deps.random), isPresent };
  }
}
