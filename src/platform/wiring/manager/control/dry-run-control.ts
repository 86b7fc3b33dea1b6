import { newId } from "../../../../base/ids.ts";
import { reportFindings } from "../../../../manager/control/guarded-update.ts";
import type { ControlDeps, ControlMethods } from "../../../../manager/control/methods.ts";
import { specName } from "../../../../model/object-name.ts";
import { compareStates } from "../../../guard/manager/compare-states.ts";
import { dataFindings } from "../../../guard/manager/data-findings.ts";
import { downgradeFindings } from "../../../guard/manager/downgrade-findings.ts";
import { guardedState, stateAfterDryRun } from "../../../guard/manager/guarded-state.ts";
import { dryRun, previewedSpecOf } from "./dry-run.ts";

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
      const [view, nowMs] = [store.view(), clock.now()];
      const response = dryRun(store.begin(), input, { nowMs, newId: () => newId(random) });
      const requested = input.services
        .filter((_, index) => response.services[index]?.refusal === "")
        .map((spec) => previewedSpecOf(view, spec, nowMs).spec);
      const after = stateAfterDryRun(view, { ...input, services: requested });
      const ofData = dataFindings(view, {
        requested,
        removed: input.removedServiceIds.map((id) => specName(view.get("service", id)?.spec)),
        isWholeStack: true,
      });
      const findings = [
        ...ofData,
        ...downgradeFindings(view, requested, { nowMs, isDeploy: true }),
      ];
      return {
        ...response,
        ...reportFindings(compareStates(view, guardedState(view), after, { nowMs, findings })),
      };
    },
  };
}
