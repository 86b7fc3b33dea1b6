import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { ClusterError } from "../../../../../../src/base/errors.ts";
import { stackRemovalReconciler } from "../../../../../../src/platform/deploys/manager/expiry/removal-reconciler.ts";
import type { Removals } from "../../../../../../src/platform/deploys/manager/expiry/remove-objects.ts";
import type { Transaction } from "../../../../../../src/store/store-view.ts";
import { aNetwork } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { partOf, refused, table } from "../../../../../support/tables.ts";

const expiry = { id: "shop", isEnding: true, lifetimeMs: 1, hosts: ["shop.test"] };

function end(tx: Transaction, removals: Partial<Removals> = {}): Transaction {
  const { changes } = stackRemovalReconciler(partOf<Removals>(removals)).reconcile(tx, "shop", {
    nowMs: 0,
    newId: () => "",
  });
  for (const change of changes) change(tx);
  return tx;
}

table(
  "the certificate of an expired stack's host",
  (olderByMs: number) => {
    const { store, seed, clock } = createMemoryStore();
    seed("certificate", { id: "shop.test" });
    clock.advance(olderByMs);
    seed("expiry", expiry);
    return end(store.begin()).count("certificate");
  },
  {
    "goes with the stack": [0, 0],
    "stays if it was there before": [1_000, 1],
  },
);

const network = [
  aNetwork({ spec: { annotations: { name: "shop_default", labels: { [stackLabel]: "shop" } } } }),
];

table(
  "an expired stack whose network cannot be removed",
  (error: Error) =>
    end(stateWith({ expiry: [expiry], network }), { network: () => assert.fail(error) }).count(
      "expiry",
    ),
  {
    "ends if others need the network": [new ClusterError("FAILED_PRECONDITION", "in use"), 0],
    "fails for any other reason": [new Error("broken"), refused(/broken/)],
  },
);
