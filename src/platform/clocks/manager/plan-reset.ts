import { failedPrecondition } from "../../../base/errors.ts";
import { readCertificate, validityOf } from "../../../ca/x509/certificate.ts";
import type { ClockReset } from "../../../gen/skep/ClockReset.ts";
import type { ClockResetPlan } from "../../../gen/skep/ClockResetPlan.ts";
import { agreedNowMs, clockAheadMs, clockToleranceMs } from "../../../model/agreed-time.ts";
import { isManager } from "../../../model/node-role.ts";
import { timestampMs } from "../../../model/time.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import { planClockReset } from "../../../store/clock-reset.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { replaceSiteCa } from "../../sites/manager/certificates/site-ca.ts";
import { renewEveryMs } from "./agree.ts";

/**
 * Plans setting the cluster clock back to the leader's own clock. There is no `reset` if they agree already. Throws
 * FAILED_PRECONDITION unless most nodes confirm the leader's clock, and no manager would undo the reset.
 */
export function planReset(
  view: StoreView,
  { clusterMs, leaderMs }: { readonly clusterMs: number; readonly leaderMs: number },
): { readonly plan: ClockResetPlan; readonly reset?: ClockReset } {
  // The cluster clock follows every leader's clock forwards.
  const ahead = [...view.all("node")].find(
    (node) => isManager(node) && clockAheadMs(view, node.id) > 0,
  );
  if (ahead !== undefined) {
    throw failedPrecondition(
      `the clock of manager ${hostnameOf(ahead)} is ahead of the others, and would undo the reset; correct it first, with "timedatectl set-ntp true"`,
    );
  }
  if (clusterMs - leaderMs <= clockToleranceMs)
    return {
      plan: { fromMs: clusterMs, toMs: clusterMs, objects: 0, stacks: [], replacesSiteCa: false },
    };
  const sinceAgreedMs = leaderMs - timestampMs(view.cluster()?.agreedTime?.at);
  const isConfirmed =
    sinceAgreedMs >= -clockToleranceMs &&
    sinceAgreedMs <= renewEveryMs + clockToleranceMs &&
    Math.abs(leaderMs - agreedNowMs(view, clusterMs)) <= 2 * clockToleranceMs;
  if (!isConfirmed) {
    throw failedPrecondition(
      'most nodes have not confirmed the time of the leader; start the nodes that are down, correct the clocks that "skep status" names, and try again',
    );
  }
  const { reset, objects } = planClockReset(view, leaderMs);
  // Only a clock that was ahead can have set a date that is more than a lifetime away.
  const stacks = [...view.all("expiry")]
    .filter(({ isEnding }) => !isEnding)
    .filter(({ at, lifetimeMs }) => timestampMs(at) > leaderMs + lifetimeMs + clockToleranceMs)
    .map(({ id }) => id);
  const siteCa = view.cluster()?.siteCa;
  const replacesSiteCa =
    !!siteCa &&
    validityOf(readCertificate(siteCa.certificate, "the CA for sites")).fromMs > leaderMs;
  return { plan: { fromMs: clusterMs, toMs: leaderMs, objects, stacks, replacesSiteCa }, reset };
}

/** Makes the changes that belong into the same entry as the reset. */
export function writeReset(
  tx: Transaction,
  { toMs, stacks, replacesSiteCa }: ClockResetPlan,
): void {
  if (replacesSiteCa) replaceSiteCa(tx, toMs);
  const cluster = tx.cluster();
  if (cluster?.agreedTime)
    tx.update("cluster", { ...cluster, agreedTime: { ...cluster.agreedTime, clusterAheadMs: 0 } });
  for (const stack of stacks) {
    const expiry = tx.get("expiry", stack);
    if (expiry) tx.update("expiry", { ...expiry, at: null });
  }
}
