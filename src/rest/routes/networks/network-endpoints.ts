import { findContainer } from "../../find-container.ts";
import { readJson } from "../../http/body.ts";
import { HttpError } from "../../http/http-error.ts";
import { empty, type Reply } from "../../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../../http/request.ts";
import { readEndpoint } from "../../translate/containers/endpoint.ts";
import { JsonObject } from "../../translate/fields/json-object.ts";
import { findNetwork } from "./find-network.ts";

/** /networks/{id}/connect and /networks/{id}/disconnect */
export const networkEndpointRoutes: readonly Route[] = [
  { method: "POST", pattern: "/networks/{id}/connect", handler: connect },
  { method: "POST", pattern: "/networks/{id}/disconnect", handler: disconnect },
];

async function connect(request: RestRequest, context: RestContext): Promise<Reply> {
  const body = new JsonObject(await readJson(request));
  const network = await networkOf(request, context);
  const { id } = await findContainer(context, body.text("Container"));
  const { ip, mac, ...settings } = readEndpoint(body.object("EndpointConfig"));
  await context.backend.node.containers.connect(id, {
    network,
    ...settings,
    ...(ip === "" ? {} : { ip }),
    ...(mac === "" ? {} : { mac }),
  });
  return empty(200);
}

async function disconnect(request: RestRequest, context: RestContext): Promise<Reply> {
  const body = new JsonObject(await readJson(request));
  const network = await networkOf(request, context);
  const { id } = await findContainer(context, body.text("Container"));
  await context.backend.node.containers.disconnect(id, network, body.flag("Force"));
  return empty(200);
}

/**
 * The full ID of the network. On a worker, an unknown name is returned unchanged, because only managers know all
 * networks.
 */
async function networkOf(request: RestRequest, context: RestContext): Promise<string> {
  const ref = param(request, "id");
  try {
    return (await findNetwork(context, ref, "")).network.id;
  } catch (error) {
    const isUnknown = error instanceof HttpError && error.status === 404;
    const { state, manager } = context.backend.node.swarmState();
    // A worker knows only the networks that it takes part in. The managers check the name later.
    if (isUnknown && state === "active" && !manager) return ref;
    throw error;
  }
}
