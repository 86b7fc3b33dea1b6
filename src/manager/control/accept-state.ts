import { isAhead } from "../../model/node-history.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import { nodesToAccept, planAcceptance } from "../dispatcher/history-check.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control method that makes nodes follow a state which is older than one that they have seen. */
export function acceptStateMethods({
  store,
  readBarrier,
}: ControlDeps): Pick<ControlMethods, "acceptState"> {
  return {
    async acceptState() {
      await readBarrier();
      const nodes = nodesToAccept(store.view());
      // Nodes that are ahead come last, so that the command can be repeated if it is interrupted.
      const ahead = nodes.filter(isAhead);
      await store.batch(planAcceptance([...nodes.filter((node) => !isAhead(node)), ...ahead]));
      return { hostnames: ahead.map(hostnameOf).sort((a, b) => a.localeCompare(b)) };
    },
  };
}
