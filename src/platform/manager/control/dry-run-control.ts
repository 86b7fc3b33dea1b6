import { newId } from "../../../base/ids.ts";
import { reportFindings } from "../../../manager/control/guarded-update.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { withDatabaseClassification } from "../../../model/database.ts";
import { specName } from "../../../model/object-name.ts";
import { compareStates } from "../guard/compare-states.ts";
import { dataFindings } from "../guard/data-findings.ts";
import { guardedState, stateAfterDryRun } from "../guard/guarded-state.ts";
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
      const [view, nowMs] = [store.view(), clock.now()];
      const response = dryRun(store.begin(), input, { nowMs, newId: () => newId(random) });
      const acceptedServices = input.services.filter(
        (_, index) => response.services[index]?.refusal === "",
      );
      const after = stateAfterDryRun(view, { ...input, services: acceptedServices });
      const findings = dataFindings(view, {
        requested: acceptedServices.map((spec) =>
          withDatabaseClassification(spec, view.byName("service", specName(spec))?.spec),
        ),
        removed: input.removedServiceIds.map((id) => specName(view.get("service", id)?.spec)),
        isWholeStack: true,
      });
      return {
        ...response,
        ...reportFindings(compareStates(view, guardedState(view), after, { nowMs, findings })),
      };
    },
  };
}
