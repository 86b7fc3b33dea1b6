import { Backoff } from "../../../../base/async/backoff.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { FloatingAddress } from "../../../../gen/skep/FloatingAddress.ts";
import type { NodeContact } from "../../../../manager/dispatcher/hosts/missing-hosts.ts";
import type { Store } from "../../../../store/store.ts";
import { describeHookFailure, type HookCall, type RunHook } from "../../../exec/manager/hook.ts";
import { floatingAddressesOf, floatingReportOf, markAddressSettled } from "./choose-holder.ts";
import { writeAddresses } from "./write-addresses.ts";

const retryMs = { initialMs: 2_000, maxMs: 30_000 };

export interface HookRunsDeps {
  readonly store: Store;
  readonly runHook: RunHook;
  readonly contactOf: (nodeId: string) => NodeContact;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** After a floating address moves, runs the user's hook until it succeeds. Another move cancels the run. */
export class HookRuns {
  readonly #deps: HookRunsDeps;
  readonly #runs = new Map<string, AbortController>();

  constructor(deps: HookRunsDeps) {
    this.#deps = deps;
  }

  /** Starts and cancels runs to match the store. */
  sync(): void {
    const view = this.#deps.store.view();
    // An address is settled once its hook has succeeded. One restored from a backup is frozen.
    const due = floatingAddressesOf(view).filter(
      ({ hook, isSettled, isRestored }) => hook !== "" && !isSettled && !isRestored,
    );
    for (const [key, run] of this.#runs) {
      if (due.some((address) => keyOf(address) === key)) continue;
      run.abort();
      this.#runs.delete(key);
    }
    for (const address of due) {
      const isHeld = floatingReportOf(view.get("node", address.nodeId), address.ip)?.isHeld;
      if (!isHeld || this.#runs.has(keyOf(address))) continue;
      const run = new AbortController();
      this.#runs.set(keyOf(address), run);
      void this.#runWithRetry(address, run.signal);
    }
  }

  stop(): void {
    for (const run of this.#runs.values()) run.abort();
  }

  async #runWithRetry(address: FloatingAddress, signal: AbortSignal): Promise<void> {
    const { clock, random, log } = this.#deps;
    const backoff = new Backoff({ ...retryMs, random });
    // Success also ends the loop: it settles the address, and `sync` then aborts the signal.
    while (!signal.aborted) {
      await this.#run(address, signal).catch((error: unknown) =>
        log.debug({ ip: address.ip, err: error }, "the outcome of a hook was not stored"),
      );
      await sleep(clock, backoff.nextMs(), signal).catch(() => {});
    }
  }

  async #run(address: FloatingAddress, signal: AbortSignal): Promise<void> {
    const { store, runHook } = this.#deps;
    const call = this.#callFor(address);
    const outcome = await runHook(call, signal);
    const applyOutcome = (stored: FloatingAddress) =>
      outcome.kind === "done"
        ? markAddressSettled(stored)
        : { ...stored, hookError: describeHookFailure(call, outcome) };
    await store.update((tx) => {
      signal.throwIfAborted();
      writeAddresses(
        tx,
        floatingAddressesOf(tx).map((stored) =>
          keyOf(stored) === keyOf(address) ? applyOutcome(stored) : stored,
        ),
      );
    });
  }

  #callFor({ ip, hook, hookTimeoutMs, nodeId }: FloatingAddress): HookCall {
    const { store, contactOf } = this.#deps;
    const node = store.view().get("node", nodeId);
    // Exclude disconnected nodes, because the scheduler still considers a node ready just after it dies.
    const disconnected = [...store.view().all("node")].filter(
      ({ id }) => contactOf(id) !== "connected",
    );
    return {
      service: hook,
      timeoutMs: hookTimeoutMs,
      constraints: disconnected.map(({ id }) => `node.id!=${id}`),
      variables: {
        SKEP_ADDRESS: ip,
        SKEP_NODE_ID: nodeId,
        SKEP_NODE_HOSTNAME: node?.description?.hostname ?? "",
        SKEP_NODE_ADDRESS: node?.status?.addr ?? "",
        SKEP_NODE_LABELS: JSON.stringify(node?.spec?.annotations?.labels ?? {}),
      },
    };
  }
}

function keyOf({ ip, nodeId, hook, hookTimeoutMs }: FloatingAddress): string {
  return `${ip} ${nodeId} ${hook} ${hookTimeoutMs}`;
}
