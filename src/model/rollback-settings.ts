import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import type { UpdateConfig } from "../gen/skep/UpdateConfig.ts";
import type { UpdateOrder } from "../gen/skep/UpdateOrder.ts";
import { updateConfigOf, updateValues, writesToMounts } from "./defaults.ts";

/**
 * The settings of a rollback from the spec `undone` to `restored`. Those of the undone spec come first, because the
 * user gave them with the update. If neither names an order, the rollback has the order in which the update ran: that
 * says whether these two versions may run at the same time.
 */
export function rollbackSettings(
  undone: ServiceSpec | null,
  restored: ServiceSpec | null,
): UpdateConfig {
  const given = [undone?.rollback, restored?.rollback].flatMap((config) => config ?? []);
  const { parallelism, failureAction, maxFailureRatio } = updateValues(given[0]);
  const { delay = null, monitor = null } = given[0] ?? {};
  const ordered = given.find(({ hasNoOrder }) => !hasNoOrder);
  const order = ordered?.order ?? inheritedOrder(undone, restored);
  return { parallelism, delay, failureAction, monitor, maxFailureRatio, order };
}

/**
 * Warns when a spec begins to combine start-first updates with stop-first rollbacks. Docker's CLI sends that order
 * with any other rollback flag, so the user may not have chosen it.
 */
export function rollbackWarnings(spec: ServiceSpec, before: ServiceSpec | null): string[] {
  if (!hasGapInRollbacks(spec) || hasGapInRollbacks(before)) return [];
  return [
    `service ${spec.annotations?.name} is updated start-first, but its rollback settings say stop-first, so a rollback stops each task before its successor runs; use --rollback-order start-first unless you want that`,
  ];
}

// A start-first that Skep has chosen holds only for a spec that writes nothing. The task that still runs may be older
// than the undone spec, and write the same mounts as the restored one.
function inheritedOrder(undone: ServiceSpec | null, restored: ServiceSpec | null): UpdateOrder {
  const spec = undone ?? restored;
  const isNamed = spec?.update != null && !spec.update.hasNoOrder;
  return isNamed || !writesToMounts(restored) ? updateConfigOf({ spec }).order : "STOP_FIRST";
}

function hasGapInRollbacks(spec: ServiceSpec | null): boolean {
  return (
    updateConfigOf({ spec }).order === "START_FIRST" &&
    rollbackSettings(spec, null).order === "STOP_FIRST"
  );
}
