import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { SilentNodes } from "../../../../src/manager/dispatcher/silent-nodes.ts";
import { type HostState, hostStateOf } from "../../../../src/rpc/host-watch.ts";
import { aNode, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

type Kinds = Record<string, HostState["kind"]>;

describe("silent nodes", () => {
  /** Nodes a to e. The service web runs on a, b and c, and db only on a. */
  function setUp(kinds: Kinds) {
    const memory = createMemoryStore();
    const nodeIds = ["a", "b", "c", "d", "e"];
    for (const id of nodeIds) memory.seed("node", aNode({ id }));
    for (const [slot, id] of ["web.a", "web.b", "web.c", "db.a"].entries()) {
      const [serviceId = "", nodeId = ""] = id.split(".");
      const networks = [{ networkId: "network1" }];
      memory.seed(
        "task",
        aTask({
          id,
          slot,
          serviceId,
          nodeId,
          networks,
          desiredState: "RUNNING",
          status: { state: "RUNNING" },
        }),
      );
    }
    const seen = { out: [] as string[], probed: [] as string[], reads: 0 };
    const { store, clock } = memory;
    const nodes = new SilentNodes({
      store,
      clock,
      log: silentLogger,
      onOutOfRotation(tasks) {
        seen.out = tasks.map(({ id }) => id);
      },
    });
    nodes.start();
    for (const id of nodeIds) {
      nodes.watch(id, {
        state() {
          seen.reads += 1;
          return { kind: kinds[id] ?? "answering", safeForMs: id in kinds ? 0 : 2_000 };
        },
        probeOften: () => void seen.probed.push(id),
        stop() {},
      });
    }
    return { clock, seen };
  }

  const cases: { name: string; given: Kinds; want: string[] }[] = [
    {
      name: "lose their requests, except for a service's only tasks",
      given: { a: "silent" },
      want: ["web.a"],
    },
    {
      name: "lose them as a minority",
      given: { a: "silent", b: "silent" },
      want: ["web.a", "web.b"],
    },
    { name: "keep them after one missed probe", given: { b: "late" }, want: [] },
    {
      name: "keep them when most nodes fall silent",
      given: { a: "silent", b: "late", e: "late" },
      want: [],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, async () => {
      const { clock, seen } = setUp(given);
      await clock.run(200);
      assert.deepEqual(seen.out, want);
    });
  }

  it("get requests again when they answer", async () => {
    const kinds: Kinds = { b: "silent" };
    const { clock, seen } = setUp(kinds);
    await clock.run(200);
    assert.deepEqual(seen.out, ["web.b"]);
    kinds["b"] = "answering";
    await clock.run(200);
    assert.deepEqual(seen.out, []);
  });

  it("are looked for only among nodes with backends, and only when they can be silent", async () => {
    const { clock, seen } = setUp({});
    await clock.run(3_000);
    assert.deepEqual(seen, { out: [], probed: ["a", "b", "c"], reads: 6 });
  });

  for (const [quietMs, unanswered, want] of [
    [1_010, 1, "answering"],
    [1_500, 1, "late"],
    [2_100, 2, "late"],
    [2_300, 2, "silent"],
    [60_000, 0, "answering"],
  ] as const) {
    it(`count as ${want} after ${quietMs} ms with ${unanswered} unanswered probes`, () =>
      assert.equal(hostStateOf({ quietMs, unanswered }).kind, want));
  }
});
