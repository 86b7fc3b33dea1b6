import assert from "node:assert/strict";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { NodeDescriptionInput } from "../../../../../../src/gen/skep/NodeDescription.ts";
import type { NodeContact } from "../../../../../../src/manager/dispatcher/hosts/missing-hosts.ts";
import { takeOver } from "../../../../../../src/manager/recovery/take-over.ts";
import { featureNames } from "../../../../../../src/model/features/features.ts";
import { addressProblems } from "../../../../../../src/platform/problems/manager/detection/address-problems.ts";
import { withAddress } from "../../../../../../src/platform/sites/manager/floating/admit-address.ts";
import { planAddresses } from "../../../../../../src/platform/sites/manager/floating/choose-holder.ts";
import { writeAddresses } from "../../../../../../src/platform/sites/manager/floating/write-addresses.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

type Given = NodeInput & { readonly contact?: NodeContact };

const ip = "192.0.2.100";
const described = (description: NodeDescriptionInput): Given => ({ description });
const drained: Given = { spec: { availability: "DRAIN" } };
const down: Given = { status: { state: "DOWN" } };
const answering: Given = { status: { state: "DOWN", hostAnswers: true }, contact: "disconnected" };
const noProxy = described({ proxy: { problems: ["HAProxy is missing"] } });
const noLink = described({ floating: { reports: [{ ip, obstacle: "no link" }] } });

/** The address is on node a. */
function storeOf(nodes: Record<string, Given>, hook = "") {
  const memory = createMemoryStore();
  memory.seed(
    "cluster",
    aCluster({ floating: { addresses: [{ ip, hook, nodeId: "a", isSettled: true }] } }),
  );
  for (const [id, given] of Object.entries(nodes)) {
    const working = {
      hostname: id,
      features: [...featureNames],
      proxy: { ports: [80, 443] },
      floating: { reports: [{ ip }] },
    };
    memory.seed("node", aNode({ ...given, id, description: { ...working, ...given.description } }));
  }
  return memory.store;
}

const viewOf = (nodes: { a: Given; b: Given }) => storeOf(nodes).view();

describe("a floating address", () => {
  const rows: [string, Given, Given, "stays" | "moves"][] = [
    ["both nodes work", {}, {}, "stays"],
    ["its daemon restarts", { contact: "disconnected" }, {}, "stays"],
    ["its daemon has not reported yet", described({ proxy: null, floating: null }), {}, "stays"],
    ["its node is silent", { contact: "silent" }, drained, "moves"],
    ["its node is down", down, {}, "moves"],
    ["its node is down and its host answers", answering, {}, "stays"],
    [
      "that host has missed the end of a backend",
      { ...answering, contact: "outdated" },
      {},
      "moves",
    ],
    ["its node is drained", drained, {}, "moves"],
    ["its node shuts down", described({ shuttingDown: true }), drained, "moves"],
    ["its node has lost the link", noLink, {}, "moves"],
    ["its proxy fails", noProxy, drained, "moves"],
    ["its proxy lacks a port", described({ proxy: { ports: [80] } }), {}, "moves"],
    ["both proxies fail", noProxy, noProxy, "stays"],
    ["the other proxy fails", drained, noProxy, "stays"],
    ["the other proxy has not started", drained, described({ proxy: null }), "stays"],
    ["the other daemon is stopped", drained, { contact: "disconnected" }, "stays"],
  ];
  for (const [name, a, b, want] of rows) {
    it(`${want} when ${name}`, () => {
      const [planned] = planAddresses(
        viewOf({ a, b }),
        (id) => (id === "a" ? a : b).contact ?? "connected",
      );
      assert.deepEqual(
        [planned?.nodeId, planned?.formerNodeId],
        want === "moves" ? ["b", "a"] : ["a", ""],
      );
    });
  }

  it("leaves a node that is cut from the data paths, but not one end of a single path", () => {
    const holderWithout = (...ids: string[]) => {
      const a = described({ dataPaths: { broken: ids.map((nodeId) => ({ nodeId })) } });
      return planAddresses(storeOf({ a, b: {}, c: {} }).view(), () => "connected")[0]?.nodeId;
    };
    assert.deepEqual([holderWithout("b"), holderWithout("b", "c")], ["a", "b"]);
  });

  it("is a problem without a node, or with a rival", () => {
    const texts = (a: Given) =>
      addressProblems(viewOf({ a, b: noLink }))
        .map(({ text }) => text)
        .join();
    assert.equal(texts({}), "");
    assert.equal(texts(down), `address ${ip}: no node can hold it (a: it is down; b: no link)`);
    assert.match(
      texts(described({ floating: { reports: [{ ip, rival: "MAC" }] } })),
      /MAC answers/,
    );
  });

  it("is a problem as soon as the service of its hook is gone", () => {
    const [problem] = addressProblems(storeOf({ a: {}, b: {} }, "move").view());
    assert.match(problem?.text ?? "", /the hook move is no service any more/);
  });

  it("moves in a restored swarm only when it is added again, and keeps its hook", async () => {
    const store = storeOf({ a: down, b: {} }, "move");
    const planned = () =>
      planAddresses(store.view(), () => "connected").map(({ nodeId, hook }) => [nodeId, hook]);
    await store.update((tx) => {
      takeOver(tx, { nodeId: "c", raftId: 7, address: "192.0.2.3:2377", certificatePem: "" });
      tx.remove("node", "c"); // It has not reported its features.
    });
    assert.deepEqual(planned(), [["a", "move"]]);
    assert.match(addressProblems(store.view())[0]?.text ?? "", /run "skep swarm address add /);
    await store.update((tx) =>
      writeAddresses(tx, withAddress(tx, { ip, hook: "", hookTimeoutMs: 0 })),
    );
    assert.deepEqual(planned(), [["b", "move"]]);
  });

  const add = (text: string, b: Given = {}) =>
    withAddress(viewOf({ a: {}, b }), { ip: text, hook: "", hookTimeoutMs: 0 });

  it("is refused if no host can have it", () => {
    for (const text of [
      "",
      "shop.test",
      "0.0.0.0",
      "127.0.0.2",
      "224.0.0.1",
      "fe80::1",
      `${ip}\n`,
    ]) {
      assert.throws(() => add(text), /cannot be a floating address/);
    }
  });

  it("is refused if a host that is switched off has it", () => {
    const owner = { ...down, ...described({ addresses: { ips: ["192.0.2.7"] } }) };
    assert.throws(() => add("192.0.2.7", owner), /node b has it/);
  });

  it("is not changed when it is added again", () => {
    assert.deepEqual(
      add(`::ffff:${ip}`).map(({ isSettled }) => isSettled),
      [true],
    );
  });
});
