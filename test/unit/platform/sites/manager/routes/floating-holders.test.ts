import assert from "node:assert/strict";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { FloatingAddressInput } from "../../../../../../src/gen/skep/FloatingAddress.ts";
import type { FloatingReportInput } from "../../../../../../src/gen/skep/FloatingReport.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { NodeDescriptionInput } from "../../../../../../src/gen/skep/NodeDescription.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { NodeContact } from "../../../../../../src/manager/dispatcher/hosts/missing-hosts.ts";
import { AddressLoop } from "../../../../../../src/platform/sites/manager/floating/address-loop.ts";
import { planAddresses } from "../../../../../../src/platform/sites/manager/floating/choose-holder.ts";
import { listAddresses } from "../../../../../../src/platform/sites/manager/floating/list-addresses.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { aHost, aNamedService, down, stateWith } from "../../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { having, table } from "../../../../../support/tables.ts";

const ip = "2001:db8::1";
const edge = { spec: { annotations: { labels: { edge: "true" } } } };
const noEdge = { spec: {} };
const unreachable = { status: { state: "DOWN", hostAnswers: true } } as const;
const host = (
  n: number,
  report: FloatingReportInput = {},
  given: NodeInput = {},
  description: NodeDescriptionInput = {},
) =>
  aHost(n, { floating: { reports: [{ ip, ...report }] }, ...description }, { ...edge, ...given });
const holding = (given: FloatingAddressInput = {}) => [
  aCluster({
    spec: { annotations: { labels: { "skep.routes.nodes": "edge" } } },
    floating: { addresses: [{ ip, nodeId: "node1", ...given }] },
  }),
];
const held = { isHeld: true };
const proxy = (...problems: string[]) => ({ proxy: { ports: [80, 443], problems } });

table(
  "the address of a node without a session",
  ([node, ...service]: [Node[], ...Service[]]) =>
    planAddresses(stateWith({ cluster: holding(), node, service }), (id) =>
      id === "node1" ? "disconnected" : "connected",
    )[0]?.nodeId,
  {
    "stays if it holds it": [[[host(1, held), host(2)]], "node1"],
    "moves if it has never taken it": [[[host(1), host(2)]], "node2"],
    "moves if it serves no routes": [[[host(1, held, noEdge), host(2)]], "node2"],
    "stays while its host answers": [[[host(1, held, unreachable), host(2)]], "node1"],
    "moves if its daemon would have to relay IPv6": [
      [
        [host(1, held, unreachable), host(2)],
        aNamedService("web", { endpoint: { ports: [{ publishMode: "INGRESS" }] } }),
      ],
      "node2",
    ],
    "goes to the proxy with fewer problems": [
      [[host(2, {}, {}, proxy("slow")), host(3, {}, {}, proxy())]],
      "node3",
    ],
  },
);

table(
  "a listed address",
  ([node, address]: [Node[], FloatingAddressInput?]) =>
    listAddresses(stateWith({ cluster: holding(address), node }))[0],
  {
    "has only proxies as standbys": [
      [[host(1), host(2), host(3, {}, noEdge)]],
      having({ hostname: "host1", standbys: ["host2"], problem: "" }),
    ],
    "may have no node": [
      [[aHost(2)]],
      having({ hostname: "", problem: "no node can hold it (none has reported)" }),
    ],
    "names its holder's obstacle": [
      [[host(1, { obstacle: "no link" })]],
      having({ problem: "no node can hold it (host1: no link)" }),
    ],
    "is in order while it is about to move": [
      [[host(1, {}, down), host(2)]],
      having({ problem: "" }),
    ],
    "is in order while the host answers": [[[host(1, {}, unreachable)]], having({ problem: "" })],
    "names its hook's error": [
      [[host(1)], { hookError: "it failed" }],
      having({ problem: /not reached node host1, because it failed/ }),
    ],
    "says that its holder has no proxy": [
      [[host(1, {}, noEdge)]],
      having({ problem: /serves no routes/ }),
    ],
  },
);

describe("the check of a new address", () => {
  const unknown = aHost(1, {}, { status: { state: "UNKNOWN" } });
  const rows: Record<string, [Node, NodeContact, waitMs: number]> = {
    "waits for a connected node": [aHost(1), "connected", 10_000],
    "waits for one that has yet to find the new leader": [unknown, "disconnected", 10_000],
    "does not wait for a silent host": [unknown, "silent", 0],
    "does not wait for a node that is down": [aHost(1, {}, down), "disconnected", 0],
    "does not wait for a node without a description": [
      aNode({ description: null }),
      "connected",
      0,
    ],
  };

  for (const [name, [node, contact, waitMs]] of Object.entries(rows)) {
    it(name, async () => {
      const { store, clock, seed } = createMemoryStore();
      seed("node", node);
      const loop = new AddressLoop({
        store,
        clock,
        random: seededRandom(1),
        log: silentLogger,
        contactOf: () => contact,
        wakeSessions: () => {},
        runHook: () => assert.fail("no hook runs"),
      });
      const calls: unknown[] = [];
      await Promise.all([
        loop.check(ip, false, async (nodes) => {
          calls.push([clock.monotonic(), nodes]);
        }),
        clock.run(10_000),
      ]);
      assert.deepEqual(calls, [[waitMs, []]]);
    });
  }
});

table(
  "an address that has moved from node3 to a connected node",
  (node: Node[]) =>
    planAddresses(
      stateWith({ cluster: holding({ formerNodeId: "node3" }), node }),
      () => "connected",
    )[0],
  {
    "waits until that holds it": [
      [host(0), host(1)],
      having({ nodeId: "node1", isSettled: false }),
    ],
    "is settled then": [[host(1, held)], having({ isSettled: true, formerNodeId: "" })],
    "remembers its last holder if it moves on before": [
      [host(1, { obstacle: "no link" }), host(2)],
      having({ nodeId: "node2", formerNodeId: "node3" }),
    ],
  },
);
