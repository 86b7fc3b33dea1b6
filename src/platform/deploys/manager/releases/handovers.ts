import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { isFencedByHandover } from "../../../../model/handover/fencing.ts";
import { requestedPathsOf } from "../../../../model/handover/storages.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { gainedPaths, takeOver } from "../../../storage/manager/handover/take-over.ts";
import type { TargetSpecs } from "../../../storage/manager/handover/target-specs.ts";
import { serviceOfStep } from "./evaluate-step.ts";
import { assertHandedOver } from "./invariants.ts";

/**
 * Performs the handover for a step: takes the data paths that `spec` writes from services whose target specs (`goals`)
 * no longer use them. Must be called before every spec write. Returns the step's updated service.
 */
export function handOverTo(
  tx: Transaction,
  step: ReleaseStep,
  spec: ServiceSpec | null,
  goals: TargetSpecs,
): Service | undefined {
  const service = serviceOfStep(tx, step);
  const paths = gainedPaths(service, spec);
  const taken = takeOver(tx, { id: "", ...service, spec }, paths, goals);
  if (service !== undefined && taken.handover) tx.update("service", { ...service, ...taken });
  assertHandedOver(tx, { id: step.serviceId, spec }, paths, goals);
  return serviceOfStep(tx, step);
}

/**
 * Finds a step whose service was stopped for a handover before its own step began. Undoing the release must restart it.
 */
export function stoppedEarly(view: StoreView, { steps }: Release): ReleaseStep | undefined {
  return steps.find((step) => {
    // `wasBarred`: the service had handed its data over before this release, so it stays stopped.
    if (step.undoneAt || step.wasBarred) return false;
    const service = serviceOfStep(view, step);
    return service !== undefined && isStoppedByHandover(service);
  });
}

/** Whether the service is only stopped because it has handed over its data. */
export function isStoppedByHandover(service: Service): boolean {
  return isFencedByHandover(service) && requestedPathsOf(service.spec).length > 0;
}
