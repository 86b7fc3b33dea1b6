import assert from "node:assert/strict";
import type {
  EndpointAssignment,
  EndpointAssignmentInput,
} from "../../../src/gen/skep/EndpointAssignment.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { forwardingOf } from "../../../src/worker/executor/forwarding.ts";

const codec = messageCodec<EndpointAssignmentInput, EndpointAssignment>("EndpointAssignment");

function endpoint(host: number, given: EndpointAssignmentInput): EndpointAssignment {
  const usual = { networkId: "app", serviceId: "web", nodeId: "a", serving: true, slot: 2 };
  return codec.decode(codec.encode({ ...usual, address: `10.0.1.${host}/24`, ...given }));
}

describe("the forwarding of a stopped task", () => {
  const stopped = endpoint(1, { slot: 1, serving: false, forwarding: { nodeIds: ["away"] } });
  const client = endpoint(2, { nodeId: "away", serviceId: "edge", address6: "fd00::2/64" });
  const cases: [string, EndpointAssignmentInput[], string[]][] = [
    [
      "leads to all tasks that serve",
      [{}, { slot: 3 }, { serving: false }],
      ["10.0.1.3", "10.0.1.4"],
    ],
    ["prefers the successor in its slot", [{}, { slot: 1 }], ["10.0.1.4"]],
    ["does without a successor that is starting", [{}, { slot: 1, serving: false }], ["10.0.1.3"]],
    ["stays within its service and network", [{ serviceId: "db" }, { networkId: "other" }], []],
  ];

  it("prefers the successor on its node in a global service", () => {
    const others = [endpoint(3, { slot: 0, nodeId: "b" }), endpoint(4, { slot: 0 })];
    assert.deepEqual(forwardingOf({ ...stopped, slot: 0 }, others).to, ["10.0.1.4"]);
  });

  for (const [name, others, to] of cases) {
    it(name, () => {
      const all = [stopped, client, ...others.map((given, at) => endpoint(at + 3, given))];
      assert.deepEqual(forwardingOf(stopped, all), { from: ["10.0.1.2", "fd00::2"], to });
    });
  }
});
