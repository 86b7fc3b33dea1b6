import type { Node } from "../../gen/skep/Node.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { StoreView } from "../../store/store-view.ts";

/** Further workers are not named to the nodes. */
export const relayWorkersMax = 8;

/**
 * Chooses the workers through which every node may reach the managers (decision 0007). A worker stays until it is down,
 * because each change is sent to all nodes.
 */
export class RelayWorkers {
  /** IP addresses by node id. */
  readonly #chosen = new Map<string, string>();

  /** The session message's field for a node. */
  fieldFor(nodeId: string): { relays: string[] } {
    return { relays: [...this.#chosen].flatMap(([id, ip]) => (id === nodeId ? [] : ip)).sort() };
  }

  /** Fills the free places. */
  fill(view: StoreView): void {
    for (const node of view.all("node")) {
      if (this.#chosen.size >= relayWorkersMax) return;
      const ip = relayIpOf(node);
      if (ip !== undefined) this.#chosen.set(node.id, ip);
    }
  }

  /** Returns whether the choice has changed. `view` is the state after the event. */
  apply(event: StoreEvent, view: StoreView): boolean {
    if (event.table !== "node") return false;
    const { id } = event.object;
    const node = view.get("node", id);
    const [before, ip] = [this.#chosen.get(id), node && relayIpOf(node)];
    if (ip === before || (before === undefined && this.#chosen.size >= relayWorkersMax))
      return false;
    if (ip !== undefined) this.#chosen.set(id, ip);
    else if (this.#chosen.delete(id)) this.fill(view);
    return true;
  }
}

function relayIpOf({ role, status, description }: Node): string | undefined {
  if (role !== "WORKER" || status?.state === "DOWN") return undefined;
  return description?.dataPathAddress || undefined;
}
