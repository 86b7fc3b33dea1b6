/** The maximum number of senders whose hints are kept. The one that was heard longest ago is dropped. */
const sendersMax = 32;
/** The maximum number of former addresses. The oldest is dropped. */
const formerMax = 64;

/** Unverified addresses at which a missing node may be. */
export class Hints {
  /** The latest hints of each node. One node therefore cannot displace those of the others. */
  readonly #bySender = new Map<string, readonly string[]>();
  readonly #former = new Set<string>();
  #recorded: ReadonlySet<string> = new Set();

  /** The addresses that other nodes have passed on, newest first. */
  received(): string[] {
    return [...this.#bySender.values()].reverse().flat();
  }

  /** Addresses that the cluster no longer records. DHCP may have given them to other nodes. */
  former(): string[] {
    return [...this.#former];
  }

  /** Replaces a node's hints. Returns whether it has named an address that it did not name the last time. */
  receive(sender: string, addresses: readonly string[]): boolean {
    const before = this.#bySender.get(sender) ?? [];
    this.#bySender.delete(sender);
    if (addresses.length > 0) this.#bySender.set(sender, addresses);
    dropOldest(this.#bySender, sendersMax);
    return addresses.some((address) => !before.includes(address));
  }

  /** Takes all addresses that are recorded now, and remembers those that were recorded at the last call. */
  setRecorded(addresses: readonly string[]): void {
    const recorded = new Set(addresses);
    for (const address of this.#recorded) if (!recorded.has(address)) this.#former.add(address);
    this.#recorded = recorded;
    dropOldest(this.#former, formerMax);
  }
}

function dropOldest(entries: Map<string, unknown> | Set<string>, sizeMax: number): void {
  for (const key of entries.keys()) {
    if (entries.size <= sizeMax) return;
    entries.delete(key);
  }
}
