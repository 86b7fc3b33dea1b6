import type { Node } from "../../../../src/gen/skep/Node.ts";
import { rebalanceReconciler } from "../../../../src/manager/orchestrator/rebalance-reconciler.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aNode, aService } from "../../../support/fakes/builders.ts";
import { aNamedService, down, stateWith } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";

const [ready, drained] = [aNode(), aNode({ spec: { availability: "DRAIN" } })];

table(
  "services are rebalanced",
  ([kind, object, previous]: [StoreEvent["kind"], Node, Node?]) => [
    ...rebalanceReconciler.keysOf(
      { kind, table: "node", object, ...(previous && { previous }) },
      stateWith({ service: [aService({ rebalancing: true }), aNamedService("other")] }),
    ),
  ],
  {
    "when a node joins": [["create", ready], ["service1"]],
    "when it returns": [["update", ready, aNode(down)], ["service1"]],
    "when its drain ends": [["update", ready, drained], ["service1"]],
    "not while it stays ready": [["update", ready, ready], []],
    "not while it stays drained": [["update", drained, drained], []],
    "not when it is removed": [["remove", ready], []],
  },
);
