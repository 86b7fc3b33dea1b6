import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { checkDisks } from "../data/check-disks.ts";
import type { PlatformControlDeps } from "./deps.ts";

/** The control method behind `skep system df` and `skep system prune`. */
export function diskMethods({
  readBarrier,
  leader,
  store,
}: PlatformControlDeps): Pick<ControlMethods, "checkDisks"> {
  return {
    async checkDisks(order) {
      await readBarrier();
      return checkDisks(order, store.view(), whenLeading(leader?.()?.nodes));
    },
  };
}
