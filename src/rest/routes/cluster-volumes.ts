import {
  type ClusterVolumeJson,
  type FoundPathJson,
  volumePolicies,
  volumeStates,
} from "../../api/wire/cluster-volume.ts";
import {
  anyValueOf,
  checkChoices,
  type Filters,
  filterFlag,
  filterList,
  matchesLabels,
  parseFilters,
} from "../http/filters.ts";
import { badRequest } from "../http/http-error.ts";
import { filterByPatterns, matchesPattern } from "../http/patterns.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import {
  clusterVolumeJson,
  removedCopiesJson,
  transferStartedJson,
} from "../translate/cluster/volume.ts";
import { volumeCall } from "./volume-call.ts";

/** The volumes of all nodes, which are not part of Docker's API. */
export const clusterVolumeRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/volumes", handler: list, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/prune", handler: prune, cluster: true },
  { method: "GET", pattern: "/swarm/volumes/{name}", handler: inspect, cluster: true },
  { method: "DELETE", pattern: "/swarm/volumes/{name}", handler: remove, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/move", handler: move, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/use", handler: use, cluster: true },
  {
    method: "POST",
    pattern: "/swarm/volumes/{name}/copies/{copy}/restore/{target}",
    handler: clone,
    cluster: true,
  },
  { method: "GET", pattern: "/swarm/paths", handler: findPaths, cluster: true },
];

const filterNames = ["name", "label", "node", "service", "state", "policy", "dangling"];

async function list({ query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const filters = parseFilters(query, filterNames);
  const matches = matcherOf(filters);
  const { volumes } = await volumeCall(backend.cluster.listVolumes({ ref: "" }));
  return ok(filterByPatterns(volumes.map(clusterVolumeJson), filterList(filters, "name"), matches));
}

// The answer is a list, because several nodes may each have their own volume of this name.
async function inspect(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const transferId = request.query.get("transfer");
  const ref = param(request, "name");
  const call = backend.cluster.listVolumes({ ref, ...(transferId && { transferId }) });
  return ok((await volumeCall(call)).volumes.map(clusterVolumeJson));
}

async function findPaths({ query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const requestedPaths = [...filterList(parseFilters(query, ["path"]), "path")];
  const { paths } = await volumeCall(backend.cluster.findPaths({ paths: requestedPaths }));
  const found = paths.map(
    (path): FoundPathJson => ({
      Path: path.path,
      Nodes: path.hostnames,
      LocalNodeIDs: path.localNodeIds,
      IsComplete: path.isComplete,
    }),
  );
  return ok(found);
}

async function move(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.moveVolume({
    ref: param(request, "name"),
    node: requireNodeParam(request),
  });
  return ok(transferStartedJson(await volumeCall(call)));
}

async function use(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.useVolume({
    ref: param(request, "name"),
    node: requireNodeParam(request),
    copy: readCopyParam(request),
    empty: queryFlag(request.query, "empty"),
    alone: queryFlag(request.query, "alone"),
    ...(queryFlag(request.query, "giveUpHost") && { givesUpHost: true }),
  });
  return ok(transferStartedJson(await volumeCall(call)));
}

async function clone(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.cloneCopy({
    ref: param(request, "name"),
    copy: param(request, "copy"),
    into: param(request, "target"),
    node: request.query.has("node") ? requireNodeParam(request) : "",
    alone: queryFlag(request.query, "alone"),
    ...(queryFlag(request.query, "giveUpHost") && { givesUpHost: true }),
  });
  return ok(transferStartedJson(await volumeCall(call)));
}

async function remove(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.removeVolume({
    ref: param(request, "name"),
    copy: readCopyParam(request),
  });
  return ok(removedCopiesJson(await volumeCall(call)));
}

async function prune({ query }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.pruneVolumes({
    all: queryFlag(query, "all"),
    dryRun: queryFlag(query, "dryRun"),
  });
  return ok(removedCopiesJson(await volumeCall(call)));
}

function requireNodeParam({ query }: RestRequest): string {
  const node = query.get("node") ?? "";
  if (node === "") throw badRequest("the parameter node is missing: give a node's hostname or ID");
  return node;
}

// An empty value, such as from an unset shell variable, must not turn "remove this copy" into "remove the volume".
function readCopyParam({ query }: RestRequest): string {
  if (query.get("copy") === "") throw badRequest("the parameter copy is empty: give a copy's ID");
  return query.get("copy") ?? "";
}

function matcherOf(filters: Filters): (volume: ClusterVolumeJson) => boolean {
  const dangling = filterFlag(filters, "dangling");
  checkChoices(filters, "state", volumeStates);
  checkChoices(filters, "policy", volumePolicies);
  const anyValueMatches = anyValueOf(filters);
  return (volume) =>
    anyValueMatches("name", (pattern) => matchesPattern(volume.ID, pattern)) &&
    anyValueMatches("node", (node) =>
      [volume, ...volume.StaleCopies].some((copy) => [copy.NodeID, copy.Hostname].includes(node)),
    ) &&
    anyValueMatches("service", (service) => volume.Users.includes(service)) &&
    anyValueMatches("state", (state) => volume.State === state) &&
    anyValueMatches("policy", (policy) => volume.Policy === policy) &&
    matchesLabels(volume.Labels, filterList(filters, "label")) &&
    (dangling === undefined || dangling === (volume.Users.length === 0));
}
