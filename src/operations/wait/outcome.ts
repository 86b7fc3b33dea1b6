import type { BlockerKind } from "../../api/syntax/reasons/kinds.ts";
import type { OutdatedProxyJson } from "../../api/wire/route.ts";
import type { BlockerJson } from "../../api/wire/service.ts";
import { fewNames } from "../../base/lists.ts";

/** How far the cluster has come with the change that a command has requested, apart from the routes. */
export type ChangeState =
  | { readonly kind: "done" }
  | Failed
  | { readonly kind: "working"; readonly blockers?: readonly (BlockerJson | null | undefined)[] };

interface Failed {
  readonly kind: "failed";
  readonly message: string;
  /** The task whose last log lines explain the failure. */
  readonly taskId?: string | undefined;
  /** What to do about it. It follows the task's error. */
  readonly advice?: string | undefined;
}

/** How the wait of a changing command ends. */
export type Outcome =
  | { readonly kind: "serving" }
  | Failed
  /** Each cause ends with its remedy. If only the routes are blocked, the change itself has succeeded. */
  | { readonly kind: "blocked"; readonly part: "tasks" | "routes"; readonly causes: string[] };

/** How long each kind of blocker must last to end a wait. A kind that is not listed never ends it. */
export type GracePeriods = Readonly<Partial<Record<BlockerKind, number>>>;

/** For a release. The leader itself fails one that crashes, or that stalls for another reason. */
export const releaseGraceMs: GracePeriods = {
  // A node may be rebooting or joining.
  placement: 90_000,
  // A program may open its metrics port well before its main port.
  "wrong-port": 90_000,
  // This is just before the node gives up on the task.
  "closed-port": 290_000,
};

export const serviceGraceMs: GracePeriods = {
  ...releaseGraceMs,
  failing: 300_000,
  stalled: 600_000,
};

/** For a command that has already succeeded. Its blockers are only warnings, so they need less certainty. */
export const followUpGraceMs: GracePeriods = {
  ...releaseGraceMs,
  placement: 5_000,
  failing: 15_000,
  stalled: 90_000,
};

/** With the default heartbeat, a node that does not report within this time has been marked down. */
export const routesTimeoutMs = 30_000;

export interface WaitState {
  readonly change: ChangeState;
  readonly graceMs: GracePeriods;
  /** The time since the wait began, or, if the change is done, since it was. */
  readonly waitedMs: number;
  /** Only read once the change is done. */
  readonly proxies: readonly OutdatedProxyJson[];
}

/** Decides whether a wait ends, and how. Undefined means that it continues. */
export function nextOutcome({
  change,
  graceMs,
  waitedMs,
  proxies,
}: WaitState): Outcome | undefined {
  if (change.kind === "failed") return change;
  if (change.kind === "done") return routesOutcome(proxies, waitedMs);
  // A blocker that is older than the command gets its full grace period, because the command may have removed it.
  const causes = (change.blockers ?? []).flatMap((blocker) => {
    if (!blocker) return [];
    const { Kind, Cause, Remedy, StalledMs } = blocker;
    const isOverdue = Math.min(StalledMs, waitedMs) >= (graceMs[Kind] ?? Number.POSITIVE_INFINITY);
    return isOverdue ? `${Cause}${Remedy && `; ${Remedy}`}` : [];
  });
  if (causes.length === 0) return undefined;
  return { kind: "blocked", part: "tasks", causes: [...new Set(causes)] };
}

/** One message for each group of nodes whose proxies are outdated for the same reason. */
export function proxyMessages(proxies: readonly OutdatedProxyJson[]): string[] {
  return [...Map.groupBy(proxies, reasonText)].map(([reason, group]) => {
    const names = fewNames(group.map(({ Hostname }) => Hostname));
    return `the proxy on ${names} does not have the current routes: ${reason}`;
  });
}

function routesOutcome(
  proxies: readonly OutdatedProxyJson[],
  waitedMs: number,
): Outcome | undefined {
  const reachable = proxies.filter(({ State }) => State !== "unreachable");
  if (reachable.length === 0) return { kind: "serving" };
  const isPending = reachable.some(({ State }) => State === "pending");
  if (isPending && waitedMs < routesTimeoutMs) return undefined;
  return { kind: "blocked", part: "routes", causes: proxyMessages(reachable) };
}

function reasonText({ State, Problems }: OutdatedProxyJson): string {
  if (State === "unreachable")
    return "the node is unreachable; it may serve the earlier routes until its daemon reaches the managers";
  return Problems.join("; ") || 'the node has not confirmed them; to check it, run "skep status"';
}
