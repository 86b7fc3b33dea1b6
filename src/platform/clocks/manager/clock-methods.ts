import type { CoreManager } from "../../../manager/additions.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { planReset, writeReset } from "./plan-reset.ts";

/** Control methods for setting the cluster clock back to the nodes' time. */
export function clockMethods({
  store,
  readBarrier,
  clock,
  clusterClock = clock,
  restartLeaderAround = (work) => work(),
}: ControlDeps & Partial<Pick<CoreManager, "clusterClock" | "restartLeaderAround">>): Pick<
  ControlMethods,
  "getClockReset" | "resetClock"
> {
  const planNow = () =>
    planReset(store.view(), { clusterMs: clusterClock.now(), leaderMs: Math.floor(clock.now()) });
  return {
    async getClockReset() {
      await readBarrier();
      return planNow().plan;
    },
    async resetClock() {
      await readBarrier();
      const first = planNow();
      if (first.reset === undefined) return first.plan;
      // The leader's loops remember times of the old clock.
      return await restartLeaderAround(async () => {
        await readBarrier();
        const { plan, reset } = planNow();
        if (reset === undefined) return plan;
        const tx = store.begin();
        writeReset(tx, plan);
        await store.resetClock(tx, reset);
        return plan;
      });
    },
  };
}
