import assert from "node:assert/strict";
import { listProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import {
  aCluster,
  aNetwork,
  aNode,
  aService,
  aServiceSpec,
} from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

const hidden = {
  named: "192.168.1.5",
  seen: "10.9.0.7",
  route: "10.9.0.0/24",
  leaderData: "10.9.0.1",
  target: "network1",
  options: {},
};

async function problemsOf({ named, seen, route, leaderData, target, options }: typeof hidden) {
  const { store, seed, clock } = createMemoryStore();
  seed("cluster", aCluster());
  seed(
    "node",
    aNode({
      id: "m",
      managerStatus: { leader: true, addr: "10.9.0.1:2377" },
      description: { dataPathAddress: leaderData, routes: { subnets: [route] } },
    }),
    aNode({
      status: { state: "READY_NODE", addr: seen },
      description: {
        hostname: "home",
        dataPathAddress: named,
        addresses: { ips: ["192.168.1.5"] },
      },
    }),
  );
  seed("network", aNetwork({ spec: { ...aNetwork().spec, driver: { name: "overlay", options } } }));
  seed("service", aService({ spec: aServiceSpec({ task: { networks: [{ target }] } }) }));
  return (await listProblems(store.view(), clock)).flatMap(({ kind, text }) =>
    kind === "nat" ? text : [],
  );
}

describe("a worker behind NAT", () => {
  it("is a problem while a plain network is in use", async () => {
    assert.match(
      (await problemsOf(hidden)).join(),
      /^node home is behind NAT.* 10.9.0.7.* 192.168.1.5.*backend.*skep swarm update --encrypted"$/,
    );
  });

  const rows: Record<string, Partial<typeof hidden>> = {
    "the network is encrypted": { options: { encrypted: "" } },
    "nothing uses the network": { target: "other" },
    "it names its router's address": { named: "10.9.0.7" },
    "its address is not translated": { seen: "192.168.1.5" },
    "the leader has a route to it": { route: "192.168.0.0/16" },
    "data has a network of its own": { leaderData: "192.168.2.1" },
  };
  for (const [name, given] of Object.entries(rows)) {
    it(`is none if ${name}`, async () => {
      assert.deepEqual(await problemsOf({ ...hidden, ...given }), []);
    });
  }
});
