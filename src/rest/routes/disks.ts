import type { DiskUseJson, NodeDiskJson, NodePruneJson } from "../../api/wire/disks.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import { compareNames } from "../../base/lists.ts";
import type { DiskOrder } from "../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../gen/skep/DiskReport.ts";
import type { DiskUse } from "../../gen/skep/DiskUse.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { pollUntilComplete } from "./until-complete.ts";

/** Docker's API has no such paths. On a manager they concern all nodes, unless `local` is set. */
export const diskRoutes: readonly Route[] = [
  { method: "GET", pattern: "/system/disks", handler: measure },
  { method: "POST", pattern: "/system/prune", handler: prune },
];

async function measure(request: RestRequest, context: RestContext): Promise<Reply> {
  const listsLargest = queryFlag(request.query, "largest");
  const reports = await collectReports({ prune: "PRUNE_NOTHING", listsLargest }, request, context);
  return ok(
    reports.map(
      (report): NodeDiskJson => ({
        ...commonFieldsJson(report),
        Images: usageJson(report.images),
        Containers: usageJson(report.containers),
        Volumes: usageJson(report.volumes),
        BuildCache: usageJson(report.buildCache),
        OtherSize: report.otherBytes,
        Largest: report.largest.map(({ kind, name, bytes }) => ({
          Type: kind,
          Name: name,
          Size: bytes,
        })),
      }),
    ),
  );
}

async function prune(request: RestRequest, context: RestContext): Promise<Reply> {
  const level = queryFlag(request.query, "all") ? "PRUNE_ALL" : "PRUNE_SPARE";
  const reports = await collectReports({ prune: level, listsLargest: false }, request, context);
  return ok(
    reports.map(
      (report): NodePruneJson => ({
        ...commonFieldsJson(report),
        ImagesDeleted: report.removedImages,
        SpaceReclaimed: report.freedBytes,
      }),
    ),
  );
}

async function collectReports(
  options: Omit<DiskOrder, "id">,
  { query, signal }: RestRequest,
  { backend: { node, cluster }, clock, random }: RestContext,
): Promise<DiskReport[]> {
  const command = { ...options, id: newId(random) };
  const { manager, nodeId } = node.swarmState();
  if (!manager || queryFlag(query, "local")) {
    return [
      {
        ...(await node.runDiskCommand(command)),
        nodeId,
        hostname: (await node.info()).hostname,
      },
    ];
  }
  // The first call starts the command on all nodes. Further calls with the same ID collect the reports.
  const poll = () => cluster.checkDisks(command).catch(rethrowWithAdvice);
  const { reports } = await pollUntilComplete(poll, clock, signal);
  return reports.toSorted((a, b) => compareNames(a.hostname, b.hostname));
}

function rethrowWithAdvice(cause: unknown): never {
  if (!isClusterError(cause, "UNAVAILABLE", "NOT_LEADER", "DEADLINE_EXCEEDED")) throw cause;
  throw new ClusterError(
    "FAILED_PRECONDITION",
    `cannot reach the other nodes: ${cause.message}; use --local for this node alone`,
    { cause },
  );
}

function commonFieldsJson({ nodeId, hostname, error, diskBytes, freeBytes }: DiskReport) {
  return {
    NodeID: nodeId,
    Hostname: hostname,
    Error: error,
    DiskSize: diskBytes,
    DiskFree: freeBytes,
  };
}

function usageJson(use: DiskUse | null): DiskUseJson {
  const { count = 0, active = 0, bytes = 0, reclaimableBytes = 0 } = use ?? {};
  return { Count: count, Active: active, Size: bytes, Reclaimable: reclaimableBytes };
}
