import { NetworkSet } from "../../../src/overlay/networks/network-set.ts";
import { emptyNetworkState } from "../../../src/overlay/state/network-state.ts";
import { Steps } from "../../support/fakes/faults.ts";
import { asyncTable, partOf } from "../../support/tables.ts";

interface Given {
  readonly desired?: { readonly id: string; readonly encrypted?: boolean };
  readonly usedId?: string;
}

asyncTable(
  "what a node with one overlay network removes",
  async ({ desired, usedId }: Given) => {
    const steps = new Steps();
    const networks = new NetworkSet(
      partOf({ folder: "/nonexistent", tunnel: { remove: steps.step("tunnel") } }),
    );
    networks.namespace("n1").remove = steps.step("network");
    networks.state = { ...emptyNetworkState, networks: desired ? [partOf(desired)] : [] };
    await networks.removeUnused(new Set(usedId ? [usedId] : []));
    return [...steps.begun];
  },
  {
    "the network and the tunnel, if nothing needs them": [{}, ["network", "tunnel"]],
    "nothing while a sandbox still uses the network": [{ usedId: "n1" }, []],
    "only the tunnel while the network is assigned": [{ desired: { id: "n1" } }, ["tunnel"]],
    "nothing while it is assigned and encrypted": [{ desired: { id: "n1", encrypted: true } }, []],
  },
);
