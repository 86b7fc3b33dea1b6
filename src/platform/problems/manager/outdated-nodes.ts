import type { Clock } from "../../../base/clock.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import type { ControlApi } from "../../../manager/control/control-api.ts";
import { isManager } from "../../../model/node-role.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import type { Store } from "../../../store/store.ts";
import { outdatedNodeText } from "./detection/node-problems.ts";
import { nodeSubject, problemOf } from "./detection/problem.ts";

/**
 * Reports nodes that are older than the previous release, and refuses to promote them. Each manager does that itself,
 * because a leader of the previous release accepts such nodes.
 */
export function withOutdatedNodeChecks(
  api: Pick<ControlApi, "listProblems" | "updateNode">,
  { store, clock }: { readonly store: Pick<Store, "view">; readonly clock: Pick<Clock, "now"> },
): Pick<ControlApi, "listProblems" | "updateNode"> {
  return {
    async listProblems(request) {
      const response = await api.listProblems(request);
      const added = [...store.view().all("node")].flatMap((node) => {
        const text = outdatedNodeText(node, `node ${hostnameOf(node)}`);
        if (text === undefined || node.status?.state !== "READY_NODE") return [];
        return { ...problemOf(nodeSubject(node), "node-version", text), sinceMs: clock.now() };
      });
      return { ...response, problems: [...added, ...response.problems] };
    },
    async updateNode(request) {
      const node = store.view().get("node", request.nodeId ?? "");
      const isPromotion = node && !isManager(node) && request.spec?.desiredRole === "MANAGER";
      const refusal = isPromotion && outdatedNodeText(node, `node ${hostnameOf(node)}`);
      if (refusal) throw failedPrecondition(refusal);
      return await api.updateNode(request);
    },
  };
}
