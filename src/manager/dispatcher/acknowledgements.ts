/** By node: the number of the message that it must have applied. Nodes leave the map when they have. */
export type Awaited = Map<string, number>;

/** Tracks which nodes have yet to apply a change of their assignments. */
export class Acknowledgements {
  readonly #waits = new Map<Awaited, () => void>();

  /** Calls `onProgress` whenever a node has left `awaited`, until `forget` or another `watch` of it. */
  watch(awaited: Awaited, onProgress: () => void): void {
    this.#waits.set(awaited, onProgress);
  }

  forget(awaited: Awaited): void {
    this.#waits.delete(awaited);
  }

  waitsFor(nodeId: string): boolean {
    for (const awaited of this.#waits.keys()) if (awaited.has(nodeId)) return true;
    return false;
  }

  /** Must be called when a node gets all assignments again: its next message has number 1. */
  resubscribed(nodeId: string): void {
    for (const awaited of this.#waits.keys()) if (awaited.has(nodeId)) awaited.set(nodeId, 1);
  }

  /** Records that the node has applied all messages up to `sequence`. */
  acknowledged(nodeId: string, sequence: number): void {
    this.#stopWaiting(nodeId, (wanted) => wanted <= sequence);
  }

  /** Records that message `sequence` was not needed, because the node did not know the tasks. */
  hadNoChanges(nodeId: string, sequence: number): void {
    this.#stopWaiting(nodeId, (wanted) => wanted === sequence);
  }

  /** Must be called when the node's host is dead, or the node was removed. */
  nodeGone(nodeId: string): void {
    this.#stopWaiting(nodeId, () => true);
  }

  #stopWaiting(nodeId: string, isDone: (wanted: number) => boolean): void {
    for (const [awaited, onProgress] of this.#waits) {
      const wanted = awaited.get(nodeId);
      if (wanted === undefined || !isDone(wanted)) continue;
      awaited.delete(nodeId);
      onProgress();
    }
  }
}
