import type { Cluster } from "../gen/skep/Cluster.ts";
import { timestampMs } from "./time.ts";

// Decisions about data use the "agreed time", on which most nodes' clocks agree, because any single clock can be wrong
// by years.

interface ClusterView {
  cluster(): Pick<Cluster, "agreedTime"> | undefined;
}

/** Clocks that differ by no more than this agree. */
export const clockToleranceMs = 5 * 60_000;

/** A larger step of the agreed time is not accepted at once. */
export const forwardStepMinMs = 86_400_000;

/**
 * A time that has certainly passed, for deciding what to delete. It is 0 at first, and usually lags by up to an hour.
 * After a large forward step it stands still for a week.
 */
export function confirmedMs(view: ClusterView): number {
  const { at, forwardStep } = view.cluster()?.agreedTime ?? {};
  return Math.min(timestampMs(at), timestampMs(forwardStep?.before ?? at));
}

/**
 * The current agreed time, derived from the cluster clock. That clock can stay ahead for a long time after a leader
 * with a wrong clock has advanced it.
 */
export function agreedNowMs(view: ClusterView, clusterNowMs: number): number {
  return clusterNowMs - (view.cluster()?.agreedTime?.clusterAheadMs ?? 0);
}

/** How far a node's clock is ahead of the agreed time: negative if it is behind, and 0 if it agrees. */
export function clockAheadMs(view: ClusterView, nodeId: string): number {
  return (
    view.cluster()?.agreedTime?.wrongClocks.find((clock) => clock.nodeId === nodeId)?.aheadMs ?? 0
  );
}
