import { ClusterError } from "../../base/errors.ts";
import { checkNetwork } from "../network-check/check-network.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control method behind `skep network check`. */
export function networkCheckMethods({
  store,
  readBarrier,
  probeOrders,
  random,
}: ControlDeps): Pick<ControlMethods, "checkNetwork"> {
  return {
    async checkNetwork(request) {
      await readBarrier();
      const orders = probeOrders?.();
      if (orders === undefined) throw new ClusterError("NOT_LEADER", "the leader is not ready yet");
      return await checkNetwork(request, { store, orders, random });
    },
  };
}
