import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import type { NodeRpc } from "../../../manager/dispatcher/node-rpc.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { checkAdoption } from "../data/adoption/check-adoption.ts";
import { checkDisks } from "../data/check-disks.ts";
import { checkHosts } from "../health/forecast/check-hosts.ts";
import type { PlatformControlDeps } from "./deps.ts";

/** The control methods behind `skep adopt`, `system df`, `system prune` and `swarm check`, which ask the nodes. */
export function nodeCheckMethods({
  store,
  readBarrier,
  leader,
}: PlatformControlDeps): Pick<ControlMethods, "checkAdoption" | "checkDisks" | "checkHosts"> {
  async function ask<Request, Answer>(
    check: (request: Request, view: StoreView, nodes: NodeRpc) => Answer,
    request: Request,
  ): Promise<Answer> {
    await readBarrier();
    return check(request, store.view(), whenLeading(leader?.()?.nodes));
  }
  return {
    checkAdoption: (round) => ask(checkAdoption, round),
    checkDisks: (order) => ask(checkDisks, order),
    checkHosts: (request) => ask(checkHosts, request),
  };
}
