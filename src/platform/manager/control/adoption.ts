import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { checkAdoption } from "../data/adoption/check-adoption.ts";

/** The control method behind `skep adopt`. */
export function adoptionMethods({
  readBarrier,
  nodes,
  store,
}: ControlDeps): Pick<ControlMethods, "checkAdoption"> {
  return {
    async checkAdoption(round) {
      await readBarrier();
      return checkAdoption(round, store.view(), whenLeading(nodes?.()));
    },
  };
}
