import type { ReconnectResultJson } from "../../api/wire/swarm.ts";
import { readJson } from "../http/body.ts";
import { badRequest, HttpError } from "../http/http-error.ts";
import { okWithWarnings, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { JsonObject } from "../translate/fields/json-object.ts";

/** POST /swarm/reconnect, which is not part of Docker's API. */
export const swarmReconnectRoutes: readonly Route[] = [
  { method: "POST", pattern: "/swarm/reconnect", handler: reconnect },
];

const addressesMax = 50;

async function reconnect(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const options = {
    remoteAddresses: object.texts("RemoteAddrs"),
    advertiseAddress: object.text("AdvertiseAddr"),
    dataPathAddress: object.text("DataPathAddr"),
  };
  const isMoving = options.advertiseAddress !== "" || options.dataPathAddress !== "";
  if (options.remoteAddresses.length === 0 && !isMoving)
    throw badRequest("give the address of another node, or this node's new --advertise-addr");
  if (options.remoteAddresses.length > addressesMax)
    throw badRequest(`give at most ${addressesMax} addresses at a time`);
  if (backend.node.swarmState().state === "inactive")
    throw new HttpError(503, "This node is not part of a swarm");
  const result = await backend.node.reconnectSwarm(options, request.signal);
  const body: ReconnectResultJson = {
    Nodes: result.contacts.map(({ nodeId, role, address, isConnected }) => ({
      NodeID: nodeId,
      Role: role,
      Addr: address,
      Connected: isConnected,
    })),
    Silent: [...result.silent],
    Connected: result.isConnected,
  };
  return okWithWarnings(body, isMoving ? backend.node.swarmWarnings() : []);
}
