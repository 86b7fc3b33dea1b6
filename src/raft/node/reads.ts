import type { ClusterError } from "../../base/errors.ts";

interface Read {
  readonly deadlineMs: number;
  readonly resolve: (index: number) => void;
  readonly reject: (error: ClusterError) => void;
}

const doublingsMax = 3;

/**
 * Linearizable reads of this node. Reads that arrive while the core confirms the leadership share the next
 * confirmation: the current one might miss a write that was acknowledged just before.
 */
export class Reads {
  #next: Read[] = [];
  #round: { readonly id: number; readonly reads: Read[]; readonly startedMs: number } | undefined;
  #confirmed: { readonly index: number; readonly reads: Read[] }[] = [];
  #rounds = 0;
  #lostInARow = 0;

  /** Waits for a confirmation that begins after this call, and for its index to be applied. */
  wait(deadlineMs: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#next.push({ deadlineMs, resolve, reject });
    });
  }

  /**
   * Returns the id of a new round of confirmation, if one should begin now. A round counts as lost after `retryMs`. Each
   * repetition gets longer, or members that answer more slowly than that would never confirm one.
   */
  start(nowMs: number, retryMs: number): number | undefined {
    const limitMs = retryMs * 2 ** Math.min(this.#lostInARow, doublingsMax);
    const lost = this.#round !== undefined && nowMs - this.#round.startedMs >= limitMs;
    if (lost && this.#round !== undefined) {
      this.#lostInARow += 1;
      this.#next = [...this.#round.reads, ...this.#next];
      this.#round = undefined;
    }
    if (this.#round !== undefined || this.#next.length === 0) return undefined;
    this.#rounds += 1;
    this.#round = { id: this.#rounds, reads: this.#next, startedMs: nowMs };
    this.#next = [];
    return this.#rounds;
  }

  /** Records that a majority has confirmed the round. Its reads are served once `index` is applied. */
  confirm(id: number, index: number, appliedIndex: number): void {
    if (this.#round?.id !== id) return;
    this.#lostInARow = 0;
    this.#confirmed.push({ index, reads: this.#round.reads });
    this.#round = undefined;
    this.applied(appliedIndex);
  }

  /** Records that a round will not be confirmed. The next one includes its reads. */
  lost(id: number): void {
    if (this.#round?.id !== id) return;
    this.#next = [...this.#round.reads, ...this.#next];
    this.#round = undefined;
  }

  /** Serves the confirmed reads whose index has been applied. */
  applied(appliedIndex: number): void {
    if (this.#confirmed.length === 0) return;
    const ready = this.#confirmed.filter(({ index }) => index <= appliedIndex);
    this.#confirmed = this.#confirmed.filter(({ index }) => index > appliedIndex);
    for (const { index, reads } of ready) for (const read of reads) read.resolve(index);
  }

  /** Fails reads whose deadline has passed. */
  expire(nowMs: number, error: () => ClusterError): void {
    const keep = (read: Read): boolean => {
      if (read.deadlineMs > nowMs) return true;
      read.reject(error());
      return false;
    };
    this.#next = this.#next.filter(keep);
    this.#confirmed = this.#confirmed.map((group) => ({
      index: group.index,
      reads: group.reads.filter(keep),
    }));
    if (this.#round !== undefined) {
      this.#round = { ...this.#round, reads: this.#round.reads.filter(keep) };
    }
  }

  /** Fails all reads. Callers can safely retry them. */
  fail(error: ClusterError): void {
    const groups = [this.#next, this.#round?.reads ?? [], ...this.#confirmed.map((g) => g.reads)];
    this.#next = [];
    this.#round = undefined;
    this.#confirmed = [];
    for (const read of groups.flat()) read.reject(error);
  }
}

/** Encodes the id of a round as the context of a read index request. */
export function readContext(id: number): Uint8Array {
  const context = Buffer.alloc(6);
  context.writeUIntBE(id, 0, 6);
  return context;
}

/** Decodes a context from `readContext`. */
export function readIdOf(context: Uint8Array): number {
  return Buffer.from(context).readUIntBE(0, 6);
}
