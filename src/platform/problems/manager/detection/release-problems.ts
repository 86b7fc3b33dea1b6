import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isStackGone } from "../../../deploys/manager/releases/retention.ts";
import { problemOf, rollbackProblemTtlMs } from "./problem.ts";

/** Reports stacks whose latest deploy failed. The problem stays listed during a new deploy, until that succeeds. */
export function releaseProblems(view: StoreView, nowMs: number): Problem[] {
  const latest = new Map<string, Release>();
  for (const release of view.all("release")) {
    if (release.isTransient) continue;
    const isNewer = release.number > (latest.get(release.stack)?.number ?? 0);
    if (isNewer && release.state !== "RELEASE_DEPLOYING") latest.set(release.stack, release);
  }
  return [...latest.values()].flatMap(({ stack, number, failure, endedAt }) => {
    if (failure === null) return [];
    const isOldFailure = endedAt && nowMs - timestampMs(endedAt) > rollbackProblemTtlMs;
    if (isOldFailure || isStackGone(view, stack)) return [];
    const subject = { object: "stack", objectId: stack, name: stack, stack };
    const text = `release ${number} of stack ${stack} has failed: ${failure.message}`;
    return problemOf(subject, "release", text);
  });
}
