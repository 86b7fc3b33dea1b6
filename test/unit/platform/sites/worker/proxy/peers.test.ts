import assert from "node:assert/strict";
import type { EndpointAssignment } from "../../../../../../src/gen/skep/EndpointAssignment.ts";
import { planPeers } from "../../../../../../src/platform/sites/worker/proxy/plans/peers.ts";

/** Each digit is a node. The plan is that of node 3. */
function plan({ proxies = "123", tasks = "", silent = "" }) {
  const endpoints = [
    ...[...proxies].map((nodeId) => ({
      id: `node${nodeId}`,
      nodeId,
      address: `10.0.0.${nodeId}/24`,
      hasProxy: true,
    })),
    ...[...tasks].map((id) => ({
      id,
      nodeId: id,
      serviceId: "web",
      serving: true,
      routed: { ports: [80] },
    })),
  ] as EndpointAssignment[];
  return planPeers(
    {
      endpoint: new Map(endpoints.map((endpoint) => [endpoint.id, endpoint])),
      silent: new Set(silent),
    },
    "3",
  );
}

describe("the peers of a proxy", () => {
  it("are the three that follow it", () => {
    assert.deepEqual(plan({ proxies: "52314" }).addresses, ["10.0.0.4", "10.0.0.5", "10.0.0.1"]);
  });

  for (const [name, given, want] of [
    ["no task runs", {}, []],
    ["a task is here", { tasks: "13", silent: "1" }, []],
    ["a task is on a node without a proxy", { tasks: "19" }, []],
    ["they have all tasks", { tasks: "12" }, ["needsPeers"]],
    ["no task is reached", { tasks: "9", silent: "9" }, ["hasUnreached", "isOutnumbered"]],
    ["there is only one of them", { proxies: "13", tasks: "9", silent: "9" }, ["hasUnreached"]],
  ] as const) {
    it(`are judged when ${name}`, () => {
      assert.deepEqual(
        Object.entries(plan(given)).flatMap(([key, value]) => (value === true ? key : [])),
        want,
      );
    });
  }
});
