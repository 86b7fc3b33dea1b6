import type { LocalNetwork } from "../../local-networks/local-state.ts";
import type { Endpoint } from "../../worker/containers/container-networks.ts";

/** Receives the network events that Docker's API reports. */
export type OnNetwork = (
  action: "create" | "destroy" | "connect" | "disconnect",
  networkId: string,
  attributes: Readonly<Record<string, string>>,
) => void;

/** Tells the API's event stream what happens to networks and their containers. */
export class NetworkEvents {
  readonly #emit: OnNetwork;
  readonly #localNetworks: () => readonly LocalNetwork[];

  constructor(emit: OnNetwork, localNetworks: () => readonly LocalNetwork[]) {
    this.#emit = emit;
    this.#localNetworks = localNetworks;
  }

  ofNetwork(action: "create" | "destroy", { id, name, driver }: LocalNetwork): void {
    this.#emit(action, id, { name, type: driver });
  }

  ofEndpoints(
    action: "connect" | "disconnect",
    container: string,
    endpoints: readonly Endpoint[],
  ): void {
    for (const { networkId, network } of endpoints) {
      const local = this.#localNetworks().find(({ id }) => id === networkId);
      this.#emit(action, networkId, {
        container,
        name: local?.name ?? network,
        type: local?.driver ?? "overlay",
      });
    }
  }
}
