import { failedPrecondition } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { isReleaseInProgress, releasesOf, stackOfSpec } from "../../model/releases.ts";
import { withStopped } from "../../model/stopped-service.ts";
import type { Transaction } from "../../store/store-view.ts";
import { resolve } from "../common/resolve.ts";
import { guardedUpdate } from "./guarded-update.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control method of `stack stop` and `stack start`. */
export function stopServiceMethods(deps: ControlDeps) {
  return {
    setServiceStopped: (request) =>
      guardedUpdate(deps, request, (tx) => {
        const service = resolve(tx, "service", request.ref);
        const changed = withStopped(service, request.stopped, deps.clock.now(), request.user);
        if (changed !== service) {
          admitStopOrStart(tx, service);
          tx.update("service", changed);
        }
        return {};
      }),
  } satisfies Partial<ControlMethods>;
}

function admitStopOrStart(tx: Transaction, { spec }: Service): void {
  const [newest] = releasesOf(tx, stackOfSpec(spec));
  if (newest !== undefined && isReleaseInProgress(newest)) {
    const message = `release ${newest.number} of stack ${newest.stack} is being deployed; try again when it has ended, or undo it with \`skep stack rollback ${newest.stack} --cancel ${newest.number}\``;
    throw failedPrecondition(message);
  }
}
