import { newId } from "../../../base/ids.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { dryRun } from "./dry-run.ts";

/** Control methods for dry runs. */
export function dryRunMethods({
  store,
  readBarrier,
  clock,
  random,
}: ControlDeps): Pick<ControlMethods, "dryRun"> {
  return {
    async dryRun(input) {
      await readBarrier();
      return dryRun(store.begin(), input, { nowMs: clock.now(), newId: () => newId(random) });
    },
  };
}
