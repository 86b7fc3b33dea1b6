import { checkImageReference } from "../../model/validate/image-reference.ts";
import { checkCanExec, isWriteAction } from "../../platform/exec/model/task-exec.ts";
import { readJson } from "../http/body.ts";
import { badRequest } from "../http/http-error.ts";
import { queryInteger } from "../http/query.ts";
import type { Reply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { addRun, readProcess } from "./service-run.ts";
import { getTask } from "./tasks.ts";

const pathLengthMax = 4096;

/**
 * Routes for `service debug`, `service forward` and `volume cp`, which are not part of Docker's API. Each only prepares
 * a session, which the client then starts through /runs/{id}/start.
 */
export const relayRoutes: readonly Route[] = [
  { method: "POST", pattern: "/tasks/{id}/debug", handler: debug, cluster: true },
  { method: "POST", pattern: "/tasks/{id}/forward", handler: forward, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/files", handler: files, cluster: true },
  {
    method: "POST",
    pattern: "/swarm/volumes/{name}/copies/{copy}/files",
    handler: files,
    cluster: true,
  },
];

async function debug(request: RestRequest, context: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const image = object.text("Image");
  const { args, ...command } = readProcess(object);
  checkImageReference("image", image);
  const task = await getTask(context, param(request, "id"));
  checkCanExec(task);
  const debugContainer = { image, args, registryAuth: request.headers["x-registry-auth"] ?? "" };
  const start = await context.backend.node.prepareRelay({
    ...command,
    taskId: task.id,
    debug: debugContainer,
  });
  return addRun(context, start, object.flag("AttachStdin"));
}

async function forward(request: RestRequest, context: RestContext): Promise<Reply> {
  const forwardPort = queryInteger(request.query, "port", 0);
  if (forwardPort < 1 || forwardPort > 65_535) throw badRequest("port must be from 1 to 65535");
  const task = await getTask(context, param(request, "id"));
  // The leader checks this too, but the client should get the error before it opens its local port.
  checkCanExec(task);
  const attachStdin = true;
  return addRun(
    context,
    await context.backend.node.prepareRelay({ taskId: task.id, forwardPort }),
    attachStdin,
  );
}

async function files(request: RestRequest, context: RestContext): Promise<Reply> {
  const text = (key: string) => request.query.get(key) ?? "";
  const [action, path] = [text("action"), text("path")];
  if (!["stat", "read", "write", "unpack"].includes(action))
    throw badRequest("action must be stat, read, write or unpack");
  if (!path.startsWith("/") || path.includes("\0") || path.length > pathLengthMax)
    throw badRequest(`path must begin with / and have at most ${pathLengthMax} characters`);
  const chosenCopy = param(request, "copy");
  if (chosenCopy && isWriteAction(action))
    throw badRequest("action must be stat or read for a copy");
  const volume = param(request, "name");
  const volumeFiles = {
    volume,
    node: text("node"),
    action,
    path,
    ...(chosenCopy && { chosenCopy }),
  };
  return addRun(
    context,
    await context.backend.node.prepareRelay({ volumeFiles }),
    isWriteAction(action),
  );
}
