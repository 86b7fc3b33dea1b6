import { because } from "../../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { hasSucceeded, isReleaseInProgress, releasesOf } from "../../../model/releases.ts";
import { hiddenOf, listHidden } from "./hidden.ts";
import { checkRevision, revisionOf } from "./revision.ts";
import { admitChange, storedImports, writeChange } from "./stored.ts";

type VariableMethods = Pick<
  ControlMethods,
  "getVariables" | "changeVariables" | "listHiddenValues"
>;

/** Control methods for the variables of stacks. */
export function variableMethods({ store, readBarrier, clock }: ControlDeps): VariableMethods {
  return {
    async getVariables({ stack }) {
      await readBarrier();
      const view = store.view();
      const releases = releasesOf(view, stack);
      const { number = 0, origin } = releases.find(hasSucceeded) ?? {};
      const failedInputs = number === 0 && releases[0]?.origin?.inputs;
      return {
        variables: view.get("variables", stack)?.variables ?? [],
        imports: storedImports(view, stack),
        revision: revisionOf(view, stack),
        release: number,
        inputs: origin?.inputs ?? null,
        ...(failedInputs && { failedInputs }),
        // The compose text is only a fallback, for a release that did not record which variables it used.
        compose: origin?.inputs ? "" : (origin?.compose ?? ""),
        hidden: hiddenOf(view, stack).values,
      };
    },
    async changeVariables(change) {
      await store.update((tx) => {
        // A running release may store variables when it finishes, and it validated them against the current values.
        if (releasesOf(tx, change.stack).some(isReleaseInProgress)) {
          const message = `stack ${change.stack} is being deployed; try again when that has ended`;
          throw new ClusterError("FAILED_PRECONDITION", message, because("stack-busy"));
        }
        checkRevision(tx, change);
        admitChange(tx, change);
        writeChange(tx, change, clock.now());
      });
      return {};
    },
    listHiddenValues: async (request) => listHidden(store.view(), request),
  };
}
