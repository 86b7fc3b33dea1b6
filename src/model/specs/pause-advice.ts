import { pauseCommands } from "../../api/syntax/reasons/pause-commands.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { nameOf } from "../object-name.ts";
import { currentRevisionOf, revisionHistoryOf, rollbackTargetOf } from "./revisions.ts";

/** The commands with which a person ends the pause of an update or a rollback. */
export function pauseAdvice(service: Service): string {
  const [name, { target, isRestart }] = [nameOf(service), revisionHistoryOf(service)];
  const { number, outcome } = currentRevisionOf(service);
  const isPlainRestart = isRestart && outcome === "REVISION_COMPLETED";
  const hasWayBack = !isPlainRestart && target !== number && rollbackTargetOf(service) !== null;
  return pauseCommands(name, number, hasWayBack ? target : undefined);
}
