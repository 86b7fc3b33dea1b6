import assert from "node:assert/strict";
import type { PortConfigInput } from "../../../src/gen/skep/PortConfig.ts";
import {
  boundPortWarnings,
  checkPublishedPorts,
  hostModeWarnings,
} from "../../../src/manager/control/published-ports.ts";
import { serviceItem } from "../../../src/manager/dispatcher/assignment-items.ts";
import { nodeInfoOf } from "../../../src/scheduler/node-info.ts";
import { Pipeline } from "../../../src/scheduler/pipeline.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../support/fakes/builders.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";

const port = (hostIp: string, publishMode: "HOST" | "INGRESS" = "HOST"): PortConfigInput => ({
  publishedPort: 80,
  targetPort: 80,
  publishMode,
  ...(hostIp !== "" && { hostIp }),
});
const specWith = (...ports: PortConfigInput[]) => aServiceSpec({ endpoint: { ports } });
const taskWith = (hostIp: string, slot = 1) =>
  aTask({ slot, endpoint: { spec: { ports: [port(hostIp)] }, ports: [port(hostIp)] } });
const node = aNode({
  description: { hostname: "new", addresses: { ips: ["10.0.0.1"] } },
});

describe("bound ports in a cluster", () => {
  const placements = [
    {
      name: "beside the port on another address",
      task: taskWith("10.0.0.1"),
      held: "127.0.0.1",
      want: true,
    },
    { name: "beside the port on all addresses", task: taskWith("10.0.0.1"), held: "", want: false },
    {
      name: "beside the port on its subnet",
      task: taskWith("10.0.0.1"),
      held: "10.0.0.0/8",
      want: false,
    },
    { name: "on a node without the address", task: taskWith("10.0.0.2"), held: "::1", want: false },
    {
      name: "there if its service is global",
      task: taskWith("10.0.0.2", 0),
      held: "::1",
      want: true,
    },
  ];
  for (const { name, task, held, want } of placements) {
    it(`a host-mode task ${want ? "runs" : "does not run"} ${name}`, () => {
      assert.equal(new Pipeline(task).fits(nodeInfoOf(node, [taskWith(held)])), want);
    });
  }

  it("are sent apart from the ports on all addresses", () => {
    const item = serviceItem(aService({ endpoint: { ports: [port("127.0.0.1", "INGRESS")] } }));
    assert.deepEqual([item.ports.length, item.boundPorts.length], [0, 1]);
  });

  it("an ingress port conflicts with both modes, but only on its addresses", () => {
    const { store, seed } = createMemoryStore();
    seed("service", aService({ spec: specWith(port("10.0.0.0/24", "INGRESS")) }));
    const check = (wanted: PortConfigInput) =>
      checkPublishedPorts(store.view(), specWith(wanted), "other");
    check(port("10.0.1.1", "INGRESS"));
    check(port("::"));
    assert.throws(
      () => check(port("10.0.0.7")),
      /'10.0.0.7:80' is already in use .* on 10.0.0.0\/24/,
    );
  });

  it("the user is warned of an address that no node has", () => {
    const { store, seed } = createMemoryStore();
    seed("node", node);
    const warnings = (hostIp: string) =>
      boundPortWarnings(store.view(), specWith(port(hostIp))).join();
    assert.match(warnings("10.0.0.9"), /^no node has .* 10.0.0.9:80/);
    assert.equal(warnings("10.0.0.0/24"), "");
    assert.equal(warnings(""), "");
  });

  const unnumbered = { ...port(""), publishedPort: 0 };
  for (const [name, given, network, want] of [
    ["in host mode without a number", unnumbered, "web", /^$/],
    ["of the mesh without a number", { ...unnumbered, publishMode: "INGRESS" }, "web", /^$/],
    ["in host mode with an address", port("127.0.0.1"), "web", /^$/],
    ["with an address on the host's network", port("127.0.0.1"), "host", /closes nothing/],
    ["without a number on the host's network", unnumbered, "host", /^$/],
  ] as const) {
    it(`the user is ${want.test("") ? "not warned" : "warned"} of a port ${name}`, () => {
      const task = { networks: [{ target: network }] };
      const spec = aServiceSpec({ task, endpoint: { ports: [given] } });
      assert.match(hostModeWarnings(spec).join(), want);
    });
  }
});
