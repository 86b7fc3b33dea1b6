import type { FloatingAddressInput } from "../../../../../../src/gen/skep/FloatingAddress.ts";
import type { FloatingReportInput } from "../../../../../../src/gen/skep/FloatingReport.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import {
  floatingCommandFor,
  planAddresses,
} from "../../../../../../src/platform/sites/manager/floating/choose-holder.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const ip = "192.0.2.9";
const able = (n: number, report: FloatingReportInput = {}, given: NodeInput = {}) =>
  aHost(
    n,
    {
      floating: {
        reports: [
          { ip: "other", obstacle: "x" },
          { ip, ...report },
        ],
      },
    },
    given,
  );
const held = [able(1, { isHeld: true })];

table(
  "the holder of an address",
  ([node, ...addresses]: [Node[], ...FloatingAddressInput[]]) =>
    planAddresses(
      stateWith({ node, cluster: [aCluster({ floating: { addresses } })] }),
      () => "connected",
    )[0],
  {
    "is the first by id": [[[able(2), able(1), able(3)], { ip }], having({ nodeId: "node1" })],
    "is rather not drained": [
      [[able(1, {}, { spec: { availability: "DRAIN" } }), able(2)], { ip }],
      having({ nodeId: "node2" }),
    ],
    "has the fewest others": [
      [[able(1), able(2)], { ip }, { ip: "other", nodeId: "node1" }],
      having({ nodeId: "node2" }),
    ],
    "settles it by its report": [[held, { ip, nodeId: "node1" }], having({ isSettled: true })],
    "leaves that to a hook": [
      [held, { ip, nodeId: "node1", hook: "h" }],
      having({ isSettled: false }),
    ],
  },
);

table(
  "the order about an address",
  ([id, hook]: [string, string]) =>
    floatingCommandFor(partOf({ ip, hook, nodeId: "new", formerNodeId: "old" }), id),
  {
    "for its holder": [["new", "h"], having({ role: "FLOATING_HOLDER", hasHook: true })],
    "for the former one": [["old", ""], having({ role: "FLOATING_LEAVING", hasHook: false })],
    "for others": [["x", ""], having({ role: "FLOATING_STANDBY" })],
  },
);
