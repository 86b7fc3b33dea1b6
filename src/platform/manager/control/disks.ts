import { ClusterError } from "../../../base/errors.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";

/** The control method behind `skep system df` and `skep system prune`. */
export function diskMethods({
  readBarrier,
  diskOrders,
}: ControlDeps): Pick<ControlMethods, "checkDisks"> {
  return {
    async checkDisks(order) {
      await readBarrier();
      const orders = diskOrders?.();
      if (orders === undefined) throw new ClusterError("NOT_LEADER", "the leader is not ready yet");
      return orders.check(order);
    },
  };
}
