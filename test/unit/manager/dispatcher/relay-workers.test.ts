import assert from "node:assert/strict";
import { changeNode, withState } from "../../../../src/manager/common/change-node.ts";
import { RelayWorkers, relayWorkersMax } from "../../../../src/manager/dispatcher/relay-workers.ts";
import { aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const ipOf = (at: number) => `10.0.0.${10 + at}`;
const worker = (at: number) =>
  aNode({ id: `w${at}`, role: "WORKER", description: { dataPathAddress: ipOf(at) } });

function swarmOf(workers: number) {
  const { store, seed } = createMemoryStore();
  const manager = aNode({ id: "m", role: "MANAGER", description: { dataPathAddress: "10.0.0.1" } });
  seed("node", manager, ...Array.from({ length: workers }, (_, at) => worker(at)));
  const relays = new RelayWorkers();
  const changes: boolean[] = [];
  relays.fill(store.view());
  store.subscribe((events) => changes.push(events.some((one) => relays.apply(one, store.view()))));
  const setDown = (id: string) =>
    store.update((tx) => changeNode(tx, id, (node) => withState(node, "DOWN", "")));
  return { store, changes, setDown, of: (id: string) => relays.fieldFor(id).relays };
}

describe("the relays of a node", () => {
  it("are the other workers, including those that join later", async () => {
    const { store, of } = swarmOf(1);
    assert.deepEqual([of("w0"), of("m")], [[], [ipOf(0)]]);
    await store.update((tx) => tx.create("node", worker(1)));
    assert.deepEqual(of("w0"), [ipOf(1)]);
  });

  it("are limited, and change only when one of them goes down", async () => {
    const { changes, setDown, of } = swarmOf(relayWorkersMax + 2);
    await setDown(`w${relayWorkersMax + 1}`);
    await setDown("w0");
    assert.deepEqual(changes, [false, true]);
    assert.deepEqual(
      of("m"),
      Array.from({ length: relayWorkersMax }, (_, at) => ipOf(at + 1)),
    );
  });
});
