import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { currentRevisionOf, revisionsWithSpecs } from "../../../model/specs/revisions.ts";
import { sameContainer } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isAwaitedInStack, runStateOf } from "./run-facts.ts";

// A server may exit with 0 too, for example after a signal. These functions tell it from a script when it goes back.

/** Whether the spec has completed a rollout as a server before it exited with 0, and no service waits for its end. */
export function wasWorker(
  view: Pick<StoreView, "get" | "all" | "byName">,
  service: Service,
  spec: ServiceSpec | null,
): boolean {
  return (
    restartPolicyOf(spec?.task ?? null).condition === "RESTART_ON_FAILURE" &&
    revisionsWithSpecs(service).some(
      (revision) => revision.servedBeforeExit && sameContainer(revision.spec?.task, spec?.task),
    ) &&
    !isAwaitedInStack(view, spec)
  );
}

/** Like `wasWorker`, unless the current spec has run to its end too, as a slow script does. */
export function returnsAsWorker(view: StoreView, service: Service, spec: ServiceSpec | null) {
  return (
    !service.lastRun && wasWorker(view, service, spec) && runStateOf(view, service) !== "completed"
  );
}

/** Whether a requested rollback starts a spec that had exited with 0. It also does so in place of one that serves. */
export function rollsBackAsServer(view: StoreView, service: Service, spec: ServiceSpec): boolean {
  if (service.lastRun || isAwaitedInStack(view, spec)) return false;
  const state = runStateOf(view, service);
  const hasEnded = state === "completed" || state === "failed";
  const serves = !hasEnded && currentRevisionOf(service).outcome === "REVISION_COMPLETED";
  return serves || returnsAsWorker(view, service, spec);
}
