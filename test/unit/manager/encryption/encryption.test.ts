import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { TunnelTrialResult } from "../../../../src/gen/skep/TunnelTrialResult.ts";
import { withRequestDefaults } from "../../../../src/manager/control/local-control.ts";
import type { ProbeCommands } from "../../../../src/manager/dispatcher/probe-commands.ts";
import { nodeSources } from "../../../../src/manager/dispatcher/vxlan-senders.ts";
import { evaluateTunnelPreflight } from "../../../../src/manager/encryption/tunnel-preflight.ts";
import { featureNames } from "../../../../src/model/features/features.ts";
import { describeUnencryptedTraffic } from "../../../../src/model/networks/unencrypted-traffic.ts";
import { pathProblems } from "../../../../src/platform/problems/manager/detection/path-problems.ts";
import {
  clearTrafficProblems,
  tunnelProblems,
} from "../../../../src/platform/problems/manager/detection/traffic-problems.ts";
import { createControl } from "../../../../src/platform/wiring/manager/control/all-methods.ts";
import type { ClusterApi } from "../../../../src/rest/backend/cluster-api.ts";
import { aCluster, aNetwork, aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import {
  named,
  ReleaseCluster,
  step,
} from "../../platform/deploys/manager/releases/release-cluster.ts";

const node = (id: string, description: NodeInput["description"] = {}, more: NodeInput = {}) =>
  aNode({
    id,
    description: {
      hostname: id,
      dataPathAddress: `10.1.0.${id.charCodeAt(0) - 96}`,
      wireguardPort: 51_820,
      features: [...featureNames],
      ...description,
    },
    ...more,
  });
const result = (given: Partial<TunnelTrialResult> = {}) => ({
  obstacle: "",
  isInUse: false,
  reached: [],
  ...given,
});

describe("the trial of the tunnel", () => {
  const cases = [
    {
      name: "passes if one of two reaches the other",
      a: result({ reached: [1] }),
      b: result(),
      want: /^$/,
    },
    {
      name: "does not judge a node whose tunnel has the port",
      a: result(),
      b: result({ isInUse: true }),
      want: /^$/,
    },
    {
      name: "names a closed port",
      a: result(),
      b: result(),
      want: /^no UDP passes between a \(10.1.0.1:51820\) and b \([^;]*$/,
    },
    {
      name: "names an obstacle, and not its effect",
      a: result(),
      b: result({ obstacle: "wg is missing" }),
      want: /^on node b wg is missing$/,
    },
    {
      name: "names a node that would go on in the clear",
      a: result(),
      b: undefined,
      want: /^node b does not answer[^;]*$/,
    },
  ];
  for (const { name, a, b, want } of cases) {
    it(name, () => {
      const results = new Map(Object.entries(b ? { a, b } : { a }));
      assert.match(evaluateTunnelPreflight([node("a"), node("b")], results).join(";"), want);
    });
  }
});

describe("the swarm's settings for networks", () => {
  function swarm(...nodes: ReturnType<typeof node>[]) {
    const memory = createMemoryStore();
    memory.seed("cluster", aCluster());
    for (const one of nodes) memory.seed("node", one);
    const specs = {
      ingress: { ingress: true },
      own: { driver: { options: { encrypted: "" } } },
      lan: { driver: { name: "macvlan" } },
      back: {},
    };
    for (const [id, spec] of Object.entries(specs))
      memory.seed("network", aNetwork({ id, spec: { annotations: { name: id }, ...spec } }));
    const orders: Pick<ProbeCommands, "preflightTunnel"> = {
      preflightTunnel: async (ends) =>
        new Map([...ends.keys()].map((id) => [id, result({ isInUse: true })])),
    };
    const deps = {
      random: seededRandom(1),
      readBarrier: async () => {},
      probeCommands: () => orders as ProbeCommands,
    };
    const control = withRequestDefaults(
      createControl({ ...memory, ...deps }),
    ) as unknown as ClusterApi;
    const view = () => memory.store.view();
    return {
      memory,
      control,
      set: (labels: Record<string, string>) =>
        control.updateCluster({
          version: view().cluster()?.meta?.version ?? null,
          spec: { annotations: { labels } },
        }),
      encrypted: () =>
        Object.keys(specs).filter(
          (id) => view().get("network", id)?.spec?.driver?.options["encrypted"] !== undefined,
        ),
    };
  }

  it("encrypt all overlay networks, outlast an update without labels, and undo only their own work", async () => {
    const { control, set, encrypted } = swarm(node("a"));
    await set({ "skep.encrypted": "true", "skep.data-path-from": "nodes" });
    const { cluster } = await set({ team: "a" });
    assert.deepEqual(cluster?.spec?.annotations?.labels, {
      "skep.encrypted": "true",
      "skep.data-path-from": "nodes",
      team: "a",
    });
    assert.deepEqual(encrypted(), ["ingress", "own", "back"]);
    await assert.rejects(
      control.updateNetwork({ ref: "back", encrypted: false }),
      /the swarm encrypts all/,
    );
    await set({ "skep.encrypted": "false" });
    assert.deepEqual(encrypted(), ["own"]);
  });

  it("refuse what they cannot do, and change nothing", async () => {
    const { control, set, encrypted } = swarm(node("a"), node("b"));
    await assert.rejects(set({ "skep.encrypted": "yes" }), /true or false/);
    await assert.rejects(set({ "skep.data-path-from": "10.0.0.0/8" }), /give any, or nodes/);
    await assert.rejects(control.updateNetwork({ ref: "lan", encrypted: true }), /only an overlay/);
    assert.deepEqual(encrypted(), ["own"]);
  });

  it("are a problem if an earlier leader has stored them without effect", () => {
    const memory = createMemoryStore();
    for (const name of ["ingress", "back"])
      memory.seed("network", aNetwork({ id: name, spec: { annotations: { name } } }));
    memory.seed(
      "cluster",
      aCluster({ spec: { annotations: { labels: { "skep.encrypted": "true" } } } }),
    );
    assert.match(
      clearTrafficProblems(memory.store.view())[0]?.text ?? "",
      /again for ingress, back/,
    );
  });
});

describe("a release with an encrypted network", () => {
  const files = (image: string, options: Record<string, string>) => ({
    networks: [{ ...named("back"), driver: { name: "overlay", options } }],
    services: [step("web", image)],
  });
  let cluster: ReleaseCluster;
  const option = () =>
    cluster.view.byName("network", "shop_back")?.spec?.driver?.options["encrypted"];

  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.memory.store.update((tx) => {
      if (tx.cluster() === undefined) tx.create("cluster", aCluster());
    });
  });

  it("switches it, also if nothing else changes, and again in a rollback", async () => {
    await cluster.deploy(files("web:1", {}));
    await cluster.request({ ...files("web:1", { encrypted: "" }), isDryRun: true });
    assert.equal(option(), undefined);
    assert.equal((await cluster.deploy(files("web:1", { encrypted: "" }))).number, 2);
    await cluster.deploy(files("web:2", {}));
    assert.equal(option(), "");
    await cluster.control.updateNetwork({ ref: "shop_back", encrypted: false });
    await cluster.deploy({ isRollback: true, rollbackTo: 2 });
    assert.equal(option(), "");
  });

  it("fails if the network belongs to others", async () => {
    await cluster.control.createNetwork({ spec: { annotations: { name: "shop_back" } } });
    await assert.rejects(
      cluster.request(files("web:1", { encrypted: "" })),
      /skep network update --encrypted shop_back/,
    );
  });
});

describe("the sources of a node's VXLAN packets", () => {
  const cases = [
    {
      name: "are only its data path address on a plain host",
      ips: ["10.1.0.1", "fd00::1"],
      addr: "10.1.0.1",
      want: undefined,
    },
    {
      name: "include its own address and that of its router behind NAT",
      ips: ["192.168.0.2"],
      addr: "198.51.100.7",
      want: ["198.51.100.7", "192.168.0.2"],
    },
    { name: "leave out loopback", ips: [], addr: "127.0.0.1", want: undefined },
  ];
  for (const { name, ips, addr, want } of cases) {
    it(name, () => {
      assert.deepEqual(
        nodeSources(node("a", { addresses: { ips } }, { status: { addr } })).sources?.addresses,
        want,
      );
    });
  }
});

describe("the problems of traffic between nodes", () => {
  const cases = [
    { networks: ["n"], addresses: ["10.0.0.1", "100.64.1.1", "fd00::1"], want: undefined },
    { networks: ["n"], addresses: ["203.0.113.1", ""], want: undefined },
    { networks: [], addresses: ["203.0.113.1", "203.0.113.2"], want: undefined },
    { networks: ["n"], addresses: ["10.0.0.1", "203.0.113.2"], want: "(203.0.113.2)" },
    { networks: ["n"], addresses: ["fd00::1", "2001:db8::2"], want: "(2001:db8::2)" },
  ];
  for (const { networks, addresses, want } of cases) {
    it(`name ${want ?? "nothing"} for ${networks.length} networks between ${addresses.join(" and ")}`, () => {
      assert.equal(
        describeUnencryptedTraffic(networks, new Set(addresses))?.split(" ").at(-1),
        want,
      );
    });
  }

  it("name a node without WireGuard once, and a silent peer only if it is up", () => {
    const memory = createMemoryStore();
    memory.seed("cluster", aCluster({ tunnelKeys: { nodeNumbers: { a: 1, b: 2, c: 3, d: 4 } } }));
    const silentPeers = ["100.64.0.2", "100.64.0.3", "100.64.0.4"];
    memory.seed("node", node("a", { tunnelFaults: { silentPeers } }));
    memory.seed("node", node("b"));
    memory.seed("node", node("c", { tunnelFaults: { obstacle: "wg is missing" } }));
    memory.seed("node", node("d", {}, { status: { state: "DOWN" } }));
    const view = memory.store.view();
    const [first, second, ...others] = [
      ...pathProblems(view, memory.clock.now()),
      ...tunnelProblems(view),
    ].map(({ text }) => text);
    assert.match(must(first, "a problem"), /between node a and b \(51820\/udp\): open/);
    assert.equal(second, "node c cannot use encrypted networks: wg is missing");
    assert.deepEqual(others, []);
  });
});
