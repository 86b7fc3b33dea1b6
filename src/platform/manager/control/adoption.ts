import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { checkAdoption } from "../data/adoption/check-adoption.ts";
import type { PlatformControlDeps } from "./deps.ts";

/** The control method behind `skep adopt`. */
export function adoptionMethods({
  readBarrier,
  leader,
  store,
}: PlatformControlDeps): Pick<ControlMethods, "checkAdoption"> {
  return {
    async checkAdoption(round) {
      await readBarrier();
      return checkAdoption(round, store.view(), whenLeading(leader?.()?.nodes));
    },
  };
}
