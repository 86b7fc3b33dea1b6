import type { Service } from "../../gen/skep/Service.ts";
import { sameContainer } from "../../model/specs/same-specs.ts";
import { specHistoryOf } from "../../model/specs/spec-history.ts";
import { historyFromSpecs } from "../../store/migrations/revision-history.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { nodesOf } from "../orchestrator/node-list.ts";
import { slotKeysOf, slotsOf } from "../orchestrator/slots.ts";
import { byAge, observedState, specVersionOf } from "../orchestrator/task-queries.ts";
import { isPausedByFailure } from "../orchestrator/update-status.ts";

/**
 * Versions up to 0.6.0 overwrote the previous spec at every write, also during a failed update. If a task of the
 * version before still runs, its spec becomes the target of a rollback again.
 */
export function rollbackTargetMigrations(view: StoreView): ((tx: Transaction) => void)[] {
  return [...view.all("service")].filter(mayHaveLostTarget).map(({ id }) => (tx) => {
    const service = tx.get("service", id);
    const recovered = service && withRecoveredTarget(tx, service);
    if (recovered) tx.update("service", recovered);
  });
}

// Later versions write `specHistory` with each previous spec.
function mayHaveLostTarget(service: Service): boolean {
  return !service.specHistory && service.previousSpec !== null && isPausedByFailure(service);
}

function withRecoveredTarget(view: StoreView, service: Service): Service | undefined {
  const { previousSpec, previousSpecVersion } = service;
  if (!previousSpec || !mayHaveLostTarget(service)) return undefined;
  const tasks = view.tasksOfService(service.id);
  // A slot's `dirty` tasks are live, but due for replacement.
  const [oldest] = slotsOf(service, tasks, nodesOf(view), slotKeysOf(service))
    .flatMap(({ dirty }) => dirty)
    .filter((task) => observedState(task) === "RUNNING")
    .sort(byAge);
  if (!oldest || specVersionOf(oldest) >= (previousSpecVersion?.index ?? 0)) return undefined;
  if ([previousSpec, service.spec].some((spec) => sameContainer(oldest.spec, spec?.task)))
    return undefined;
  const recovered = {
    ...service,
    previousSpec: { ...previousSpec, task: oldest.spec },
    previousSpecVersion: oldest.specVersion,
    specHistory: specHistoryOf(service),
  };
  return { ...recovered, revisionHistory: historyFromSpecs(recovered) };
}
