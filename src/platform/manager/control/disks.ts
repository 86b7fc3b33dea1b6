import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { checkDisks } from "../data/check-disks.ts";

/** The control method behind `skep system df` and `skep system prune`. */
export function diskMethods({
  readBarrier,
  nodes,
  store,
}: ControlDeps): Pick<ControlMethods, "checkDisks"> {
  return {
    async checkDisks(order) {
      await readBarrier();
      return checkDisks(order, store.view(), whenLeading(nodes?.()));
    },
  };
}
