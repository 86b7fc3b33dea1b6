import { retry } from "../../base/async/retry.ts";
import { isClusterError } from "../../base/errors.ts";
import { withPreservedSettings } from "../../model/preserved-settings.ts";
import type { Backend } from "../backend.ts";
import { objectChanges } from "../history/journal/field-changes.ts";
import { readJson } from "../http/body.ts";
import { badRequest, clusterCall, HttpError, localErrorToHttp } from "../http/http-error.ts";
import { queryFlag, queryVersion } from "../http/query.ts";
import { empty, ok, okWithWarnings, type Reply, withWarnings } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { clusterJson, clusterSpecJson, readClusterSpec } from "../translate/cluster/cluster.ts";
import { tlsInfoJson } from "../translate/cluster/node.ts";
import { availabilityNames } from "../translate/fields/enum-names.ts";
import { JsonObject } from "../translate/fields/json-object.ts";

/** /swarm and the paths below it */
export const swarmRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm", handler: inspect, cluster: true },
  { method: "POST", pattern: "/swarm/init", handler: init },
  { method: "POST", pattern: "/swarm/join", handler: join },
  { method: "POST", pattern: "/swarm/leave", handler: leave },
  { method: "POST", pattern: "/swarm/update", handler: update, cluster: true },
  { method: "GET", pattern: "/swarm/unlockkey", handler: unlockKey, cluster: true },
  { method: "POST", pattern: "/swarm/unlock", handler: unlock },
];

// Leaving deletes the node's swarm state, so a node that failed to start reports its error instead of advising to
// leave.
function alreadyMemberError(backend: RestContext["backend"]): HttpError {
  const { state, error } = backend.node.swarmState();
  const advice =
    state === "error"
      ? `It is in state "error": ${error}. Leaving would delete what it has of that swarm.`
      : 'Use "docker swarm leave" to leave this swarm and join another one.';
  return new HttpError(503, `This node is already part of a swarm. ${advice}`);
}

async function inspect(_: RestRequest, context: RestContext): Promise<Reply> {
  const { cluster, wantedTlsInfo } = await context.backend.cluster.getCluster({});
  if (cluster === null) throw new HttpError(500, "the settings of the swarm are not available yet");
  return ok(clusterJson(cluster, tlsInfoJson(wantedTlsInfo)));
}

async function init(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const body = await readJson(request);
  const object = new JsonObject(body);
  const forceNewCluster = object.flag("ForceNewCluster");
  const options = {
    advertiseAddress: object.text("AdvertiseAddr"),
    listenAddress: object.text("ListenAddr"),
    dataPathAddress: object.text("DataPathAddr"),
    dataPathPort: dataPathPort(object),
    addressPools: object.texts("DefaultAddrPool"),
    subnetSize: object.integer("SubnetSize", { max: 32 }),
    availability: object.enumValue("Availability", availabilityNames, "ACTIVE"),
    forceNewCluster,
    spec: {
      ...readClusterSpec(specFieldOf(body)),
      ...(object.flag("AutoLockManagers") ? { encryption: { autoLockManagers: true } } : {}),
    },
  };
  if (backend.node.swarmState().state !== "inactive" && !forceNewCluster) {
    throw alreadyMemberError(backend);
  }
  const warnings: string[] = [];
  const onWarning = (text: string) => void warnings.push(text);
  const nodeId = await swarmCall(backend.node.initSwarm({ ...options, onWarning }));
  if (forceNewCluster && options.spec.encryption?.autoLockManagers)
    await clusterCall(turnOnAutolock(backend));
  return okWithWarnings(nodeId, [...warnings, ...backend.node.swarmWarnings()]);
}

// --force-new-cluster keeps the stored settings, but clients tell the user that --autolock took effect, so apply it.
async function turnOnAutolock(backend: Backend): Promise<void> {
  const turnOn = async () => {
    const { cluster } = await backend.cluster.getCluster({});
    const spec = { ...cluster?.spec, encryption: { autoLockManagers: true } };
    const version = cluster?.meta?.version ?? null;
    await backend.cluster.updateCluster({ clusterId: cluster?.id ?? "", version, spec });
  };
  // Retry on conflict: the new leader also writes the cluster object.
  await retry(turnOn, { when: (error) => isClusterError(error, "OUT_OF_DATE"), attemptsMax: 6 });
}

// Docker's range. Lower ports are privileged, and higher ones are ephemeral.
function dataPathPort(object: JsonObject): number {
  const port = object.integer("DataPathPort", { max: 65535 });
  if (port !== 0 && (port < 1024 || port > 49151)) {
    throw badRequest(`data path port ${port} is out of range: choose one between 1024 and 49151`);
  }
  return port;
}

async function join(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const options = {
    remoteAddresses: object.texts("RemoteAddrs"),
    joinToken: object.text("JoinToken"),
    advertiseAddress: object.text("AdvertiseAddr"),
    listenAddress: object.text("ListenAddr"),
    dataPathAddress: object.text("DataPathAddr"),
    availability: object.enumValue("Availability", availabilityNames, "ACTIVE"),
  };
  const { state, manager } = backend.node.swarmState();
  // A worker may join again, to learn new addresses of its managers.
  const isActiveWorker = state === "active" && !manager;
  if (state !== "inactive" && !isActiveWorker) {
    throw alreadyMemberError(backend);
  }
  if (options.remoteAddresses.length === 0) {
    throw badRequest("at least 1 RemoteAddr is required to join");
  }
  if (options.joinToken === "")
    throw badRequest("a join token is required: give --token (JoinToken)");
  try {
    await backend.node.joinSwarm(options, request.signal);
  } catch (error) {
    // Joining continues in the background.
    if (isClusterError(error, "DEADLINE_EXCEEDED")) throw new HttpError(503, error.message);
    throw error;
  }
  return withWarnings(empty(200), backend.node.swarmWarnings());
}

async function leave(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  if (backend.node.swarmState().state === "inactive") {
    throw new HttpError(503, "This node is not part of a swarm");
  }
  await swarmCall(backend.node.leaveSwarm(queryFlag(request.query, "force")));
  return empty(200);
}

async function update(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const version = queryVersion(request.query);
  const body = readClusterSpec(await readJson(request));
  const { cluster } = await backend.cluster.getCluster({});
  const updated = await backend.cluster.updateCluster({
    clusterId: cluster?.id ?? "",
    version: { index: version },
    // The leader validates only what it is sent, so the stored settings that the request omits are added here.
    spec: withPreservedSettings(body, cluster?.spec),
    rotateWorkerToken: queryFlag(request.query, "rotateWorkerToken"),
    rotateManagerToken: queryFlag(request.query, "rotateManagerToken"),
    rotateUnlockKey: queryFlag(request.query, "rotateManagerUnlockKey"),
  });
  const specOf = (object: typeof cluster) => clusterSpecJson(object?.spec ?? null);
  const rotated = ["WorkerToken", "ManagerToken", "ManagerUnlockKey"]
    .filter((name) => queryFlag(request.query, `rotate${name}`))
    .map((name) => [name] as const);
  request.onEffect?.({
    changes: [...objectChanges(specOf(cluster), specOf(updated.cluster)), ...rotated],
  });
  return empty(200);
}

async function unlockKey(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok({ UnlockKey: await backend.node.unlockKey() });
}

async function unlock(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const key = new JsonObject(await readJson(request)).text("UnlockKey");
  const { state } = backend.node.swarmState();
  if (state === "inactive") throw new HttpError(503, "This node is not part of a swarm");
  if (state !== "locked") throw new HttpError(409, "swarm is not locked");
  await backend.node.unlockSwarm(key);
  return empty(200);
}

/** The body's "Spec". Field names are case-insensitive, as in Go's JSON decoder. */
function specFieldOf(body: unknown): unknown {
  return Object.entries(body ?? {}).find(([name]) => name.toLowerCase() === "spec")?.[1] ?? {};
}

// Docker answers 503, not 409, when the state of the swarm does not allow a request.
async function swarmCall<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (isClusterError(error, "FAILED_PRECONDITION")) throw new HttpError(503, error.message);
    throw localErrorToHttp(error);
  }
}
