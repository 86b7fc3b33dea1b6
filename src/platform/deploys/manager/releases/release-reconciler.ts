import { activeReleaseOf, stackOfSpec, storedReleasesOf } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import { stackOfTask } from "../../../../model/volumes/foreign-task.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import { type Decision, type Reconciler, restAfter } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { removeRelease } from "../../../images/manager/removed-builds.ts";
import type { RouteResponses } from "../../../sites/manager/traffic/route-responses.ts";
import { applyMove } from "./apply-move.ts";
import { nextMove } from "./next-move.ts";
import { isStackGone } from "./retention.ts";
import { checkRoutes, nextRoutePollMs, probeOnly } from "./route-checks.ts";
import type { Writes } from "./writes.ts";

/**
 * How long releases outlive their stack, and transient ones their end. Their clients must still find them, although a
 * failed first deploy may leave no objects.
 */
const orphanRetentionMs = 60_000;

/** Drives running releases (deploys and rollbacks), and deletes leftover ones. Keyed by stack name. */
export function releaseReconciler(writes: Writes, routeResponses?: RouteResponses): Reconciler {
  // The stacks with a running release. The frequent task events are ignored for all others.
  const busy = new Set<string>();
  return {
    name: "releases",
    keysOf(event, view) {
      if (view.count("release") === 0) return [];
      const stack = stackOfEvent(event);
      const mayEmptyStack = event.kind === "remove" && event.table !== "task";
      const isRelevant = event.table === "release" || mayEmptyStack || busy.has(stack);
      return stack !== "" && isRelevant ? [stack] : [];
    },
    allKeys: (view) => new Set([...view.all("release")].map(({ stack }) => stack)),
    reconcile(view, stack, context) {
      const release = activeReleaseOf(view, stack);
      if (release === undefined) {
        busy.delete(stack);
        return deleteLeftovers(view, stack, context.nowMs);
      }
      busy.add(stack);
      const routeCheckDecision =
        routeResponses && !release.isTransient
          ? checkRoutes({ view, release, answers: routeResponses, nowMs: context.nowMs })
          : undefined;
      if (routeCheckDecision !== undefined) return routeCheckDecision;
      const move = nextMove(release, view, context.nowMs);
      if (move.kind === "wait") {
        const wakeAtMs = Math.min(move.untilMs, nextRoutePollMs(view, release, context.nowMs));
        // Evaluating a step reads about ten objects.
        const restMs = restAfter(10 * release.steps.length);
        return { changes: [], restMs, ...(Number.isFinite(wakeAtMs) && { wakeAtMs }) };
      }
      const change = (tx: Transaction) => {
        applyMove(tx, release, move, { ...context, writes });
        if (move.kind !== "end" || release.isTransient) return;
        // Turn off the route probes of all of the release's services.
        for (const stopProbing of probeOnly(tx, release, [])) stopProbing(tx);
      };
      // Decide again immediately, so that steps with nothing to wait for share one Raft log entry.
      return { changes: [change], ...(move.kind !== "end" && { alsoDecide: [stack] }) };
    },
  };
}

function deleteLeftovers(view: StoreView, stack: string, nowMs: number): Decision {
  const stored = storedReleasesOf(view, stack);
  const releases = isStackGone(view, stack)
    ? stored
    : stored.filter(({ isTransient }) => isTransient);
  if (releases[0] === undefined) return { changes: [] };
  const wakeAtMs = timestampMs(releases[0].endedAt) + orphanRetentionMs;
  if (nowMs < wakeAtMs) return { changes: [], wakeAtMs };
  return { changes: releases.map((release) => (tx) => removeRelease(tx, release)) };
}

function stackOfEvent(event: StoreEvent): string {
  if (event.table === "release") return event.object.stack;
  if (event.table === "task") return stackOfTask(event.object);
  const { table } = event;
  const isStackObject =
    table === "service" || table === "network" || table === "secret" || table === "config";
  return isStackObject ? stackOfSpec(event.object.spec) : "";
}
