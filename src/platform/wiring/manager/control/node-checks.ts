import { requireLeaderComponent } from "../../../../manager/common/not-leader.ts";
import type { ControlMethods } from "../../../../manager/control/methods.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { checkAdoption } from "../../../adoption/manager/check-adoption.ts";
import { checkDisks } from "../../../monitoring/manager/check-disks.ts";
import { checkHosts } from "../../../problems/manager/risks/check-hosts.ts";
import type { PlatformControlDeps } from "./deps.ts";

/** The control methods behind `skep adopt`, `system df`, `system prune` and `swarm check`, which ask the nodes. */
export function nodeCheckMethods({
  store,
  readBarrier,
  leader,
}: PlatformControlDeps): Pick<ControlMethods, "checkAdoption" | "checkDisks" | "checkHosts"> {
  async function queryNodes<Request, Result>(
    check: (request: Request, view: StoreView, nodes: NodeRpc) => Result,
    request: Request,
  ): Promise<Result> {
    await readBarrier();
    return check(request, store.view(), requireLeaderComponent(leader?.()?.nodes));
  }
  return {
    checkAdoption: (round) => queryNodes(checkAdoption, round),
    checkDisks: (request) => queryNodes(checkDisks, request),
    checkHosts: (request) => queryNodes(checkHosts, request),
  };
}
