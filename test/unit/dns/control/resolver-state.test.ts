import assert from "node:assert/strict";
import {
  applyUpdate,
  emptyState,
  planUpdate,
  type ResolverState,
} from "../../../../src/dns/control/resolver-state.ts";

function stateWith(names: readonly string[], isComplete = true, more = {}): ResolverState {
  const service = new Map(
    names.map((id) => [
      id,
      { id, name: id, mode: "VIP", virtualIps: [], aliases: [], ...more } as const,
    ]),
  );
  return {
    ...emptyState,
    names: new Map([["swarm", { network: new Map(), endpoint: new Map(), service, isComplete }]]),
  };
}

describe("updates of the resolver's state", () => {
  const cases = [
    { name: "a daemon that knows no names removes none", given: [emptyState], want: ["a", "b"] },
    {
      name: "stored names only add",
      given: [stateWith(["c"], false), stateWith([], false)],
      want: ["a", "b", "c"],
    },
    {
      name: "the first complete names replace all",
      given: [stateWith(["a"], false), stateWith(["a"])],
      want: ["a"],
    },
    {
      name: "later changes add and remove",
      given: [stateWith(["a", "b"]), stateWith(["b", "c"])],
      want: ["b", "c"],
    },
    { name: "complete names may be empty", given: [stateWith([])], want: [] },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const updates = given.map((wanted, at) => planUpdate(given[at - 1] ?? emptyState, wanted));
      const state = updates.reduce(applyUpdate, stateWith(["a", "b"]));
      assert.deepEqual([...(state.names.get("swarm")?.service.keys() ?? [])], want);
    });
  }

  it("has only what has changed", () => {
    const many = Array.from({ length: 1_000 }, (_, index) => `s${index}`);
    const { names } = planUpdate(stateWith(many), stateWith([...many.slice(1), "new"]));
    assert.deepEqual(
      names[0]?.service.map(([id]) => id),
      ["s0", "new"],
    );
  });

  it("ignores fields that DNS does not need", () => {
    assert.deepEqual(
      planUpdate(stateWith(["a"]), stateWith(["a"], true, { ports: [80] })).names,
      [],
    );
  });

  it("announces an empty scope, for which queries wait", () => {
    assert.ok(
      applyUpdate(emptyState, planUpdate(emptyState, stateWith([], false))).names.has("swarm"),
    );
  });
});
