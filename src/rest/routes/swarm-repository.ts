import type { RestoredSwarmJson } from "../../api/wire/swarm-backup.ts";
import type { RepositorySetJson, SavedSwarmJson } from "../../api/wire/swarm-repository.ts";
import { readJson } from "../http/body.ts";
import { queryFlag } from "../http/query.ts";
import { empty, ok, okWithWarnings, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import {
  readRepositoryAccess,
  readRepositorySpec,
  repositoryJson,
} from "../translate/cluster/repository.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { millisJson } from "../translate/fields/time.ts";
import { withPlainErrors } from "./plain-errors.ts";

const path = "/swarm/repository";

/** /swarm/repository and the paths below it, which are not part of Docker's API. */
export const swarmRepositoryRoutes: readonly Route[] = [
  { method: "GET", pattern: path, handler: withPlainErrors(show), cluster: true },
  { method: "POST", pattern: path, handler: withPlainErrors(set), cluster: true },
  { method: "DELETE", pattern: path, handler: withPlainErrors(unset), cluster: true },
  { method: "POST", pattern: `${path}/backup`, handler: withPlainErrors(backUp), cluster: true },
  { method: "POST", pattern: `${path}/check`, handler: withPlainErrors(check), cluster: true },
  { method: "POST", pattern: `${path}/list`, handler: withPlainErrors(list) },
  { method: "POST", pattern: `${path}/restore`, handler: withPlainErrors(restore) },
];

async function show(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok(repositoryJson(await backend.node.repository.get()));
}

async function set(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const spec = readRepositorySpec(new JsonObject(await readJson(request)));
  const { isNew, warnings } = await backend.node.repository.set(spec, request.signal);
  return okWithWarnings({ Created: isNew } satisfies RepositorySetJson, warnings);
}

async function unset(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  await backend.node.repository.unset();
  return empty(204);
}

async function backUp({ signal, query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok(
    repositoryJson(await backend.node.repository.backUp(signal, queryFlag(query, "images"))),
  );
}

async function check(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const forgets = object.flag("Forget");
  await backend.node.repository.check({ repairs: object.flag("Repair") || forgets, forgets });
  return empty(204);
}

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const access = readRepositoryAccess(new JsonObject(await readJson(request)));
  const isPartial = queryFlag(request.query, "partial");
  const saved = await backend.node.repository.savedSwarms(access, request.signal, isPartial);
  return ok(
    saved.map(({ id, timeMs, host, manager }): SavedSwarmJson => {
      return { Snapshot: id, Time: millisJson(timeMs), Host: host, Manager: manager };
    }),
  );
}

async function restore(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const options = {
    access: readRepositoryAccess(object),
    snapshot: object.text("Snapshot"),
    advertiseAddress: object.text("AdvertiseAddr"),
    listenAddress: object.text("ListenAddr"),
    dataPathAddress: object.text("DataPathAddr"),
  };
  const { nodeId, clusterId, backupCreatedAt, warnings } = await backend.node.repository.restore(
    options,
    request.signal,
  );
  const body: RestoredSwarmJson = {
    NodeID: nodeId,
    ClusterID: clusterId,
    BackupCreatedAt: backupCreatedAt,
  };
  return okWithWarnings(body, warnings);
}
