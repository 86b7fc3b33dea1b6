import { ClusterError } from "../../../base/errors.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";

/** The control method behind `skep adopt`. */
export function adoptionMethods({
  readBarrier,
  adoptionOrders,
}: ControlDeps): Pick<ControlMethods, "checkAdoption"> {
  return {
    async checkAdoption(round) {
      await readBarrier();
      const orders = adoptionOrders?.();
      if (orders === undefined) throw new ClusterError("NOT_LEADER", "the leader is not ready yet");
      return orders.check(round);
    },
  };
}
