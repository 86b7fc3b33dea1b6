import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import { addressesToTry } from "../../../../src/manager/dispatcher/hosts/host-evidence.ts";
import { MissingHosts } from "../../../../src/manager/dispatcher/hosts/missing-hosts.ts";
import { NodeLiveness } from "../../../../src/manager/dispatcher/node-liveness.ts";
import { type HostState, hostStateOf } from "../../../../src/rpc/host-watch.ts";
import { aCluster, aNetwork, aNode, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

type Kind = HostState["kind"];
const addr = "192.0.2.1";

/** Node a sends its last heartbeat now, and b stays connected. */
function setUp(kernel: Kind, given: NodeInput = {}, hasAddress = false) {
  const { store, seed, clock } = createMemoryStore();
  const world = { kernel, session: "answering" as Kind, isConnected: true, attempts: 0 };
  seed("cluster", aCluster(hasAddress ? { floating: { addresses: [{ nodeId: "a" }] } } : {}));
  seed("node", aNode({ id: "a", status: { state: "READY_NODE", addr }, ...given }));
  seed("task", aTask({ nodeId: "a" }));
  seed("network", aNetwork({ spec: { ingress: true } }));
  seed("node", aNode({ id: "b", description: { dataPaths: {} } }));
  const watchOf = (part: "kernel" | "session") => ({
    state: () => ({ kind: world[part], safeForMs: 0 }),
    probeOften() {},
    stop() {},
  });
  const deps = { store, clock, log: silentLogger };
  const missing = new MissingHosts({
    ...deps,
    nodeId: "b",
    peers: () => [],
    hosts: {
      accepted: () => watchOf("session"),
      connect() {
        world.attempts += 1;
        return watchOf("kernel");
      },
    },
    isConnected: (id) => id === "b" || world.isConnected,
    wakeSession() {},
    onContact() {},
  });
  missing.watch("a", `${addr}:40000`);
  missing.start();
  if (given.status?.state !== "DOWN")
    new NodeLiveness({ ...deps, missing, onOverdue() {} }).beat("a");
  /** Each status that is written for node a. */
  const written: string[] = [];
  store.subscribe((events) => {
    for (const { table, object } of events) {
      if (table === "node" && object.id === "a")
        written.push(`${object.status?.state} ${object.status?.hostAnswers ?? false}`);
    }
  });
  return { clock, world, missing, written };
}

describe("the host of a missing node", () => {
  const rows: [string, Kind, NodeInput, boolean][] = [
    ["only its daemon is gone", "answering", {}, true],
    ["it has crashed", "silent", {}, false],
    ["it was shutting down", "answering", { description: { shuttingDown: true } }, false],
  ];
  for (const [name, kernel, given, want] of rows) {
    it(`${want ? "answers" : "does not answer"} in the write that marks it down if ${name}`, async () => {
      const { clock, world, written } = setUp(kernel, given);
      await clock.run(7_000);
      assert.equal(world.attempts, 0);
      await clock.run(8_010);
      assert.deepEqual(written, [`DOWN ${want}`]);
    });
  }

  it("stops answering when it dies, and a reboot without the daemon does not undo that", async () => {
    const { clock, world, missing, written } = setUp("answering");
    await clock.run(35_000);
    assert.deepEqual([missing.mayBeAlive("a"), missing.probeRequestFor("b")], [true, {}]);
    world.kernel = "silent";
    await clock.run(5_200);
    world.kernel = "answering";
    await clock.run(30_000);
    assert.deepEqual(written, ["DOWN true", "DOWN false"]);
  });

  for (const [afterMs, want] of [
    [8_000, ["DOWN true"]],
    [60_000, ["DOWN false", "DOWN true"]],
  ] as const) {
    it(`answers if only another node reaches it, after ${afterMs} ms`, async () => {
      const { clock, missing, written } = setUp("silent");
      await clock.run(afterMs);
      assert.deepEqual(missing.probeRequestFor("b"), { missingNodes: ["a"] });
      missing.recordWitnessReport("b", ["a"]);
      await clock.run(30_000);
      assert.deepEqual(written, want);
    });
  }

  for (const [name, kernel, want] of [
    ["answers", "answering", { absentNodes: ["a"] }],
    ["is dead", "silent", {}],
  ] as const) {
    it(`is ${"absentNodes" in want ? "" : "not "}named as absent after its stream has ended if it ${name}`, async () => {
      const { clock, missing } = setUp(kernel, {});
      missing.onDisconnected("a");
      await clock.run(2_000);
      assert.deepEqual(missing.absentNodesField(), want);
      missing.expect("a", 7_500);
      await clock.run(400);
      assert.deepEqual(missing.absentNodesField(), {});
    });
  }

  it("is checked further by a new leader", async () => {
    const status = { state: "DOWN", addr, hostAnswers: true } as const;
    const { clock, world, written } = setUp("answering", { status });
    await clock.run(30_000);
    assert.equal(written.length, 0);
    world.kernel = "silent";
    await clock.run(5_200);
    assert.deepEqual(written, ["DOWN false"]);
  });

  for (const [kernel, answering, want] of [
    ["silent", [], "silent"],
    ["silent", ["a"], "connected"],
    ["answering", [], "connected"],
  ] as const) {
    it(`is ${want} for a floating address if its kernel is ${kernel} and ${answering.length} nodes reach it`, async () => {
      const { clock, world, missing } = setUp(kernel, {}, true);
      world.session = "late";
      await clock.run(600);
      missing.recordWitnessReport("b", answering);
      await clock.run(400);
      world.session = "silent";
      await clock.run(200);
      assert.equal(missing.contactOf("a"), want);
    });
  }

  it("is outdated once a backend of the routing mesh has left", async () => {
    const { clock, world, missing } = setUp("answering");
    world.isConnected = false;
    await clock.run(20_000);
    const contacts = ["a", "b"].map((nodeId) => {
      const previous = aTask({ nodeId, networks: [{ networkId: "network1" }] });
      const object = { ...previous, desiredState: "SHUTDOWN" } as const;
      missing.apply({ table: "task", kind: "update", previous, object });
      return missing.contactOf("a");
    });
    assert.deepEqual(contacts, ["disconnected", "outdated"]);
  });

  it("is also tried at its port as a manager, but only once", () => {
    const tried = (port: number) =>
      addressesToTry(aNode({ status: { addr }, managerStatus: { addr: `${addr}:${port}` } }), []);
    assert.deepEqual(tried(4000), [`${addr}:7947`, `${addr}:2377`, `${addr}:4000`]);
    assert.deepEqual(tried(2377), [`${addr}:7947`, `${addr}:2377`]);
  });

  it("is not tried at an address that a connected node has now", () => {
    const missing = aNode({ status: { addr }, managerStatus: { addr: `${addr}:4000` } });
    const others: NodeInput[] = [
      { status: { addr } },
      { status: { addr: "192.0.2.9" }, description: { dataPathAddress: addr } },
      // One is behind a NAT on the missing host, and one has the same address on a private network.
      { status: { addr }, description: { addresses: { ips: ["10.0.0.5"] } } },
      { status: { addr: "192.0.2.9" }, description: { addresses: { ips: [addr] } } },
    ];
    const counts = others.map((other) => addressesToTry(missing, [aNode(other)]).length);
    assert.deepEqual(counts, [0, 0, 3, 3]);
  });

  it("is tried only at an address of its own", () => {
    const tried = (from: string, own: string) =>
      addressesToTry(
        aNode({ status: { addr: from }, description: { addresses: { ips: [own] } } }),
        [],
      );
    assert.deepEqual(tried(addr, addr), [`${addr}:7947`, `${addr}:2377`]);
    assert.deepEqual(tried(addr, "10.0.0.5"), []);
    assert.deepEqual(tried("127.0.0.1", "127.0.0.1"), []);
  });

  for (const [quietMs, unanswered, want] of [
    [1_010, 1, "answering"],
    [1_500, 1, "late"],
    [2_100, 2, "late"],
    [2_300, 2, "silent"],
    [60_000, 0, "answering"],
  ] as const) {
    it(`counts as ${want} after ${quietMs} ms with ${unanswered} unanswered probes`, () =>
      assert.equal(hostStateOf({ quietMs, unanswered }).kind, want));
  }
});
