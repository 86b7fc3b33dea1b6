import { must } from "../../../../src/base/assert.ts";
import type { Network } from "../../../../src/gen/skep/Network.ts";
import type { Node } from "../../../../src/gen/skep/Node.ts";
import {
  applySwarmEncryption,
  setNetworkEncryption,
} from "../../../../src/manager/encryption/switch-encryption.ts";
import {
  rekeyedNetworks,
  tunnelAddressOf,
} from "../../../../src/manager/encryption/tunnel-assignments.ts";
import { tunnelKeysReconciler } from "../../../../src/manager/encryption/tunnel-keys.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aCluster, aNetwork, aNode, aTask } from "../../../support/fakes/builders.ts";
import { aHost, down, type State, stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { accepted, table } from "../../../support/tables.ts";
import { decided } from "../reconciler-steps.ts";

const encrypted = aNetwork({ spec: { driver: { options: { encrypted: "" } } } });
const keyed = { cluster: [aCluster({ tunnelKeys: { trust: "former" } })] };
const reconciler = tunnelKeysReconciler(seededRandom(1), () => false);
const ofNetwork = (previous: Network, object: Network): StoreEvent => ({
  table: "network",
  kind: "update",
  previous,
  object,
});
const ofNode = (previous: Node): StoreEvent => ({
  table: "node",
  kind: "update",
  previous,
  object: aNode(),
});

table(
  "the tunnel's keys are reviewed",
  (event: StoreEvent) => reconciler.keysOf(event, stateWith(keyed)),
  {
    "when encryption is turned on": [ofNetwork(aNetwork(), encrypted), ["keys"]],
    "when it is turned off": [ofNetwork(encrypted, aNetwork()), ["keys"]],
    "when the cluster changes": [
      { table: "cluster", kind: "update", object: aCluster() },
      ["keys"],
    ],
    "not for a new task": [{ table: "task", kind: "create", object: aTask() }, []],
    "not for a plain network": [ofNetwork(aNetwork(), aNetwork()), []],
    "when a node joins": [{ table: "node", kind: "create", object: aNode() }, ["keys"]],
    "when a node that postponed them returns": [
      ofNode(aNode({ status: { state: "DOWN", hostAnswers: true } })),
      ["keys"],
    ],
    "not for other changes of nodes": [ofNode(aNode()), []],
  },
);

table("a new leader reviews the keys", (given: State) => reconciler.allKeys(stateWith(given)), {
  "if there are some": [keyed, ["keys"]],
  "if a network needs some": [{ network: [encrypted] }, ["keys"]],
  "not otherwise": [{ network: [aNetwork()] }, []],
});

table(
  "the writes of a review",
  (given: State) =>
    reconciler.reconcile(stateWith(given), "keys", { nowMs: 0, newId: () => "" }).changes.length,
  {
    "delete unused keys": [keyed, 1],
    "are none without keys": [{}, 0],
    "are none before the cluster exists": [{ cluster: [] }, 0],
  },
);

table(
  "a due renewal",
  (node: Node) =>
    decided(reconciler, "keys", { ...keyed, network: [encrypted], node: [node] }).cluster()
      ?.tunnelKeys?.pairSeed.length,
  {
    "waits for a node without a session": [aNode(), 0],
    "does not wait for one that is down": [aNode(down), 32],
    "does not wait for one that never had any": [aNode({ description: null }), 32],
  },
);

table(
  "a network is sent again",
  (event: StoreEvent) => rekeyedNetworks(event, stateWith({ network: [encrypted] })),
  {
    "when it becomes encrypted": [ofNetwork(aNetwork(), encrypted), ["network1"]],
    "when the keys change": [
      {
        table: "cluster",
        kind: "update",
        previous: aCluster(),
        object: aCluster({ tunnelKeys: {} }),
      },
      ["network1"],
    ],
    "not when it stays so": [ofNetwork(encrypted, encrypted), []],
    "when a node's WireGuard port changes": [ofNode(aHost(1, { wireguardPort: 1 })), ["network1"]],
    "not when that stays": [ofNode(aNode()), []],
  },
);

table(
  "a node's address in the tunnel",
  (nodeNumbers: Record<string, number>) =>
    tunnelAddressOf(
      "node1",
      stateWith({
        cluster: [aCluster({ tunnelKeys: { nodeNumbers } })],
        node: [aHost(1, { wireguardPort: 1 })],
      }),
    ),
  {
    "follows from its number": [{ node1: 7 }, "100.64.0.7"],
    "needs one": [{}, undefined],
  },
);

const member = { networks: [{ networkId: "network1" }] };

table(
  "the encryption of a network",
  (given: State) => {
    const tx = stateWith({ network: [aNetwork()], node: [aNode()], ...given });
    setNetworkEncryption(tx, must(tx.get("network", "network1"), "the network"), true);
  },
  {
    "is allowed while a task is on it": [{ task: [aTask(member)] }, accepted],
    "is allowed if the swarm encrypts all networks": [
      { cluster: [aCluster({ spec: { annotations: { labels: { "skep.encrypted": "true" } } } })] },
      accepted,
    ],
  },
);

table(
  "a swarm without encryption rewrites",
  (network: Network) => {
    const tx = stateWith({ network: [network] });
    const before = tx.get("network", network.id);
    applySwarmEncryption(tx, null);
    return tx.get("network", network.id) !== before;
  },
  { "no plain network": [aNetwork(), false], "none with its own encryption": [encrypted, false] },
);
