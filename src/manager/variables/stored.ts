import { checkVariables } from "../../api/syntax/variables/limits.ts";
import { ClusterError } from "../../base/errors.ts";
import type { ChangeVariablesRequest } from "../../gen/skep/ChangeVariablesRequest.ts";
import { requireFeature } from "../../model/features/availability.ts";
import { toTimestamp } from "../../model/time.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";

/** Further stacks get no variables. */
const stacksMax = 1_000;

export function storedValues(view: StoreView, stack: string): Map<string, string> {
  return new Map(view.get("variables", stack)?.variables.map(({ name, value }) => [name, value]));
}

/** Throws INVALID_ARGUMENT past a limit, and FAILED_PRECONDITION while a manager is too old. */
export function checkChange(
  view: StoreView,
  { stack, values, removed }: ChangeVariablesRequest,
): void {
  if (Object.keys(values).length === 0) return;
  requireFeature(view, "variables", `stack ${stack}`);
  const staying = [...storedValues(view, stack)].filter(([name]) => !removed.includes(name));
  checkVariables({ ...Object.fromEntries(staying), ...values });
  if (view.get("variables", stack) === undefined && view.count("variables") >= stacksMax) {
    const message = `${stacksMax} stacks have variables, which is the limit; \`skep env unset --all -p STACK\` removes those of one`;
    throw new ClusterError("INVALID_ARGUMENT", message);
  }
}

/** Writes a change that was checked. A variable whose value stays keeps its author. */
export function writeChange(
  tx: Transaction,
  { stack, values, removed, user }: ChangeVariablesRequest,
  nowMs: number,
): void {
  const stored = tx.get("variables", stack);
  const byName = new Map(stored?.variables.map((one) => [one.name, one]));
  for (const name of removed) byName.delete(name);
  for (const [name, value] of Object.entries(values))
    if (byName.get(name)?.value !== value)
      byName.set(name, { name, value, user, at: toTimestamp(nowMs) });
  const variables = [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  if (variables.length === 0) removeVariables(tx, stack);
  else if (stored === undefined) tx.create("variables", { id: stack, variables });
  else tx.update("variables", { ...stored, variables });
}

export function removeVariables(tx: Transaction, stack: string): void {
  if (tx.get("variables", stack) !== undefined) tx.remove("variables", stack);
}
