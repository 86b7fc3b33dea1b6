import type { Clock } from "../../../../base/clock.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { Slice } from "../../../../scheduler/slice.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { addressProblems } from "./address-problems.ts";
import {
  repositoryProblems,
  swarmBackupProblems,
  volumeBackupProblems,
} from "./backup-problems.ts";
import { findCause, groupByCause } from "./causes.ts";
import { certificateDefectProblems } from "./certificate-defects.ts";
import { collectorProblems } from "./collector-problems.ts";
import { controlPathProblems } from "./control-path-problems.ts";
import { divergedDataProblems } from "./diverged-data.ts";
import { ejectionProblems } from "./ejection-problems.ts";
import { electionProblems } from "./election-problems.ts";
import { expiryProblems } from "./expiries.ts";
import { holdProblems } from "./hold-problems.ts";
import { idleScheduleProblems } from "./idle-schedules.ts";
import { imageProblems } from "./image-problems.ts";
import { killProblems } from "./kill-problems.ts";
import { levelOf } from "./levels.ts";
import { clockProblems, nodeProblems, swarmClockProblems } from "./node-problems.ts";
import { outdatedVolumeProblems } from "./outdated-volumes.ts";
import { pathProblems } from "./path-problems.ts";
import { databasePortProblems } from "./port-problems.ts";
import { pressureProblems } from "./pressure-problems.ts";
import { problemOf, swarmSubject } from "./problem.ts";
import { withProblemTimes } from "./problem-times.ts";
import { quorumProblems } from "./quorum-problems.ts";
import { receiverProblems } from "./receiver-problems.ts";
import { releaseProblems } from "./release-problems.ts";
import { replacedCopyProblems } from "./returned-copies.ts";
import { serviceProblems } from "./service-problems.ts";
import { routeThresholdProblems, siteProblems } from "./site-problems.ts";
import { spareVolumeProblems } from "./spare-volumes.ts";
import { subnetProblems } from "./subnet-problems.ts";
import { clearTrafficProblems, natProblems, tunnelProblems } from "./traffic-problems.ts";
import { unreachableVolumeProblems } from "./unreachable-volumes.ts";
import { unsavedDatabaseProblems } from "./unsaved-databases.ts";
import { divergedFileProblems, unsharedFileProblems } from "./unshared-files.ts";
import { verifyProblems } from "./verify-problems.ts";

/** Problems beyond this limit are summarized as a count. */
const problemsMax = 1_000;
/** How long to work before yielding to the event loop. */
const sliceMs = 4;

/**
 * Finds all current problems in the cluster, causes before effects. Yields one object's problems at a time, so that the
 * caller can pause in between.
 */
export function* findProblems(view: StoreView, nowMs: number): Generator<readonly Problem[]> {
  // Dates are compared with the time that most nodes agree on, in case the cluster clock is wrong.
  const agreedMs = agreedNowMs(view, nowMs);
  yield quorumProblems(view, nowMs);
  yield electionProblems(view, nowMs);
  for (const node of [...view.all("node")]) yield nodeProblems(view, node);
  yield [...view.all("node")].flatMap((node) => pressureProblems(view, node));
  yield controlPathProblems(view);
  yield clockProblems(view);
  yield swarmClockProblems(view);
  yield tunnelProblems(view);
  yield pathProblems(view, nowMs);
  yield clearTrafficProblems(view);
  yield natProblems(view);
  yield* subnetProblems(view);
  yield databasePortProblems(view);
  yield outdatedVolumeProblems(view);
  yield spareVolumeProblems(view);
  for (const volume of [...view.all("volume")])
    yield [
      ...unreachableVolumeProblems(view, volume, agreedMs),
      ...replacedCopyProblems(view, volume, agreedMs),
    ];
  for (const service of [...view.all("service")]) yield killProblems(view, service, nowMs);
  for (const service of [...view.all("service")]) yield serviceProblems(view, service, nowMs);
  for (const service of [...view.all("service")]) yield divergedDataProblems(view, service);
  for (const service of [...view.all("service")]) yield unsharedFileProblems(view, service);
  yield divergedFileProblems(view);
  yield [...view.all("service")].flatMap((service) =>
    unsavedDatabaseProblems(view, service, nowMs),
  );
  yield ejectionProblems(view);
  yield releaseProblems(view, nowMs);
  yield certificateDefectProblems(view);
  yield addressProblems(view);
  yield siteProblems(view, nowMs);
  yield [...view.all("service")].flatMap(routeThresholdProblems);
  yield* expiryProblems(view, agreedMs);
  for (const volume of [...view.all("volume")]) yield volumeBackupProblems(view, volume, agreedMs);
  yield* idleScheduleProblems(view);
  yield holdProblems(view);
  yield swarmBackupProblems(view, agreedMs);
  yield repositoryProblems(view);
  yield imageProblems(view);
  yield collectorProblems(view);
  yield [...view.all("volume")].flatMap(verifyProblems);
  yield receiverProblems(view);
}

/** Collects the result of `findProblems` and groups it by cause, without blocking the event loop. */
export async function listProblems(view: StoreView, clock: Clock): Promise<Problem[]> {
  const problems: Problem[] = [];
  const slice = new Slice(clock, sliceMs);
  for (const found of findProblems(view, clock.now())) {
    problems.push(...found);
    if (slice.isTimeUp()) await slice.pause();
  }
  // The limit must not cut off an outage.
  if (problems.length > problemsMax) problems.sort((a, b) => levelOf(b) - levelOf(a));
  const more = problems.splice(problemsMax).length;
  if (more > 0)
    problems.push(problemOf(swarmSubject, "more", `${more} more problems are not listed`));
  const problemsById = new Map(problems.map((problem) => [problem.id, problem]));
  const causes = new Map<string, Problem>();
  for (const problem of problems) {
    const cause = findCause({ view, problemsById, nowMs: clock.now() }, problem);
    if (cause !== undefined) causes.set(problem.id, cause);
    if (slice.isTimeUp()) await slice.pause();
  }
  return withProblemTimes(view, groupByCause(problems, causes), clock.now());
}
