import type { Reconciler } from "../../../src/store/reconcile-loop.ts";
import type { Transaction } from "../../../src/store/store-view.ts";
import { type State, stateWith } from "../../support/fakes/states.ts";

/** The state after the reconciler has decided about the key once. */
export function decided(reconciler: Reconciler, key: string, given: State, nowMs = 0): Transaction {
  const tx = stateWith(given);
  for (const change of reconciler.reconcile(tx, key, { nowMs, newId: () => "new" }).changes)
    change(tx);
  return tx;
}
