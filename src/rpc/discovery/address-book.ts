import type { Contact, ManagerAddress } from "./announcement.ts";
import { chooseAddress } from "./choose-address.ts";

/**
 * The verified addresses of managers that are not where Raft or the leader has recorded them. Each replaces one
 * recorded address, so it lapses when the record changes.
 */
export class AddressBook {
  readonly #self: () => ManagerAddress;
  /** The verified addresses, by `keyOf` the record that they replace. */
  #verified: ReadonlyMap<string, string> = new Map();
  readonly #listeners = new Set<() => void>();

  /** `self` returns this node's id and advertised address. */
  constructor(self: () => ManagerAddress) {
    this.#self = self;
  }

  /** The "host:port" at which to reach a recorded manager. */
  resolve(record: ManagerAddress): string {
    const self = this.#self();
    if (record.nodeId === self.nodeId) return self.address;
    return this.#verified.get(keyOf(record)) ?? record.address;
  }

  /** Applies the results of a round of discovery. Returns the managers that have moved, with their new addresses. */
  update(records: readonly ManagerAddress[], contacts: readonly Contact[]): ManagerAddress[] {
    const verified = new Map<string, string>();
    const moved = new Map<string, string>();
    for (const record of records) {
      if (record.nodeId === this.#self().nodeId) continue;
      const current = this.resolve(record);
      const next = chooseAddress(record.nodeId, current, contacts);
      if (next !== record.address) verified.set(keyOf(record), next);
      if (next !== current) moved.set(record.nodeId, next);
    }
    this.#verified = verified;
    if (moved.size > 0) this.notify();
    return [...moved].map(([nodeId, address]) => ({ nodeId, address }));
  }

  /** Calls `listener` whenever `resolve` may give another result, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Must be called when this node's own address has changed. */
  notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

function keyOf({ nodeId, address }: ManagerAddress): string {
  return `${nodeId} ${address}`;
}
