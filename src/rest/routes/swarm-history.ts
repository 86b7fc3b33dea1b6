import type { AcceptedStateJson } from "../../api/wire/swarm.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";

/** The endpoints with which a user chooses between two histories. They are not part of Docker's API. */
export const swarmHistoryRoutes: readonly Route[] = [
  { method: "POST", pattern: "/swarm/accept-state", handler: acceptState, cluster: true },
  { method: "POST", pattern: "/swarm/claim", handler: claim },
];

async function acceptState(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { hostnames } = await backend.cluster.acceptState({});
  if (hostnames.length === 0) request.onEffect?.({ changes: [] });
  const body: AcceptedStateJson = { Nodes: [...hostnames] };
  return ok(body);
}

async function claim(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok(await backend.node.claimNode());
}
