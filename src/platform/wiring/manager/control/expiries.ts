import { invalidArgument } from "../../../../base/errors.ts";
import { guardedUpdate } from "../../../../manager/control/guarded-update.ts";
import type { ControlDeps, ControlMethods } from "../../../../manager/control/methods.ts";
import { removeNetwork } from "../../../../manager/control/networks.ts";
import { removeFile } from "../../../../manager/control/secrets-and-configs.ts";
import { removeService } from "../../../../manager/control/services.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { requestStackRemoval } from "../../../deploys/manager/expiry/admit.ts";
import type { Removals } from "../../../deploys/manager/expiry/remove-objects.ts";
import { removeObjects } from "../../../deploys/manager/expiry/remove-objects.ts";
import { removeHistory } from "../../../deploys/manager/releases/retention.ts";
import { admissions } from "./admissions.ts";

/** Removes the objects of a stack, with the same admission checks as individual requests. */
export const removals: Removals = {
  service: (tx, ref, nowMs) => removeService(tx, ref, { admissions, nowMs }),
  network: removeNetwork,
  file: (tx, table, ref, nowMs) => removeFile(tx, table, ref, { admissions, nowMs }),
};

/** Control methods for the removal of stacks, on request or when they expire. */
export function expiryMethods(
  deps: ControlDeps,
): Pick<ControlMethods, "listExpiries" | "endStack" | "removeStack"> {
  const { store, readBarrier, clock } = deps;
  return {
    async listExpiries() {
      await readBarrier();
      const nowMs = agreedNowMs(store.view(), clock.now());
      const expiries = [...store.view().all("expiry")].map((expiry) => ({
        ...expiry,
        // If the leader has not set the date yet, estimate it.
        at: expiry.at ?? toTimestamp(nowMs + expiry.lifetimeMs),
      }));
      return { expiries };
    },
    removeStack: (request) =>
      guardedUpdate(deps, request, (tx) => {
        const { stack } = request;
        if (stack === "") throw invalidArgument("the stack needs a name");
        // A release in progress would create services again.
        removeHistory(tx, stack);
        return { objects: removeObjects(tx, stack, removals, clock.now()) };
      }),
    async endStack({ stack }) {
      await store.update((tx) => requestStackRemoval(tx, stack));
      return {};
    },
  };
}
