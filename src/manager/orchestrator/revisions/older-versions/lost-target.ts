import type { Service } from "../../../../gen/skep/Service.ts";
import { sameContainer } from "../../../../model/specs/same-specs.ts";
import { specHistoryOf } from "../../../../model/specs/spec-history.ts";
import type { Action } from "../../actions.ts";
import type { Slot } from "../../slots.ts";
import { byAge, observedState, specVersionOf } from "../../task-queries.ts";
import { isPausedByFailure } from "../../update-status.ts";

/**
 * Leaders up to 0.6.0 overwrote the previous spec at every write, also during a failed update. If a task of the
 * version before still runs, its spec becomes the target of a rollback again.
 */
export function recoverRollbackTarget(service: Service, slots: readonly Slot[]): Action[] {
  const { previousSpec, previousSpecVersion, specHistory } = service;
  // Only newer leaders write `specHistory`.
  if (specHistory || !previousSpec || !isPausedByFailure(service)) return [];
  // A slot's `dirty` tasks are live, but due for replacement.
  const [oldest] = slots
    .flatMap(({ dirty }) => dirty)
    .filter((task) => observedState(task) === "RUNNING")
    .sort(byAge);
  if (!oldest || specVersionOf(oldest) >= (previousSpecVersion?.index ?? 0)) return [];
  if ([previousSpec, service.spec].some((spec) => sameContainer(oldest.spec, spec?.task)))
    return [];
  const fields = {
    previousSpec: { ...previousSpec, task: oldest.spec },
    previousSpecVersion: oldest.specVersion,
    specHistory: specHistoryOf(service),
  };
  return [
    { kind: "setSpecHistory", serviceId: service.id, specVersion: specVersionOf(service), fields },
  ];
}
