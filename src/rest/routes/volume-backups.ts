import { because } from "../../api/syntax/reasons/kinds.ts";
import type { IdJson } from "../../api/wire/common.ts";
import {
  type FetchedJson,
  type ForgottenJson,
  fetchedHeader,
  type RestorePlanJson,
  type RestoreStartedJson,
  type VerifyStartedJson,
} from "../../api/wire/volume-backup.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import type { SavedVolume } from "../../gen/skep/SavedVolume.ts";
import { toTimestamp } from "../../model/time.ts";
import {
  type BackupChoice,
  chooseBackup,
  type VolumeBackup,
} from "../../platform/backups/model/backup-series.ts";
import { chooseBackupSet } from "../../platform/backups/model/backup-set.ts";
import { counterpartOf } from "../../platform/backups/model/counterpart.ts";
import { Refusal } from "../access/refusal.ts";
import { badRequest } from "../http/http-error.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply, stream } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { transferStartedJson } from "../translate/cluster/volume.ts";
import { backupStatusJson, volumeBackupJson } from "../translate/cluster/volume-backup.ts";
import { volumeCall } from "./volume-call.ts";

/** The backups of volumes, which are not part of Docker's API. */
export const volumeBackupRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/backups", handler: list, cluster: true },
  { method: "GET", pattern: "/swarm/volumes/{name}/backups", handler: list, cluster: true },
  { method: "DELETE", pattern: "/swarm/volumes/{name}/backups", handler: forget, cluster: true },
  { method: "GET", pattern: "/swarm/volumes/{name}/backup", handler: status, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/backup", handler: backUp, cluster: true },
  {
    method: "GET",
    pattern: "/swarm/volumes/{name}/restore-plan",
    handler: planRestore,
    cluster: true,
  },
  { method: "POST", pattern: "/swarm/volumes/{name}/restore", handler: restore, cluster: true },
  {
    method: "POST",
    pattern: "/swarm/volumes/{name}/restore/{target}",
    handler: restore,
    cluster: true,
  },
  { method: "POST", pattern: "/swarm/volumes/{name}/verify", handler: verify, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/fetch", handler: fetchPath, cluster: true },
];

/** PATH_MAX. */
const pathLengthMax = 4096;
const rfc3339Pattern = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const [id, isPartial] = [volumeNameParam(request), queryFlag(request.query, "partial")];
  const call = backend.node.repository.volumeBackups(id, request.signal, isPartial);
  const all = queryFlag(request.query, "all");
  const backups = await volumeCall(call);
  // A foreign backup is one that another swarm has written to the same repository.
  return ok(backups.filter(({ isForeign }) => all || !isForeign).map(volumeBackupJson));
}

async function forget(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { repository } = backend.node;
  const { signal } = request;
  const id = volumeNameParam(request);
  const listed = await volumeCall(repository.volumeBackups(id, signal));
  const backups = listed.filter(({ isForeign }) => !isForeign);
  const Forgotten = await volumeCall(repository.forgetBackups(id, backups, signal));
  return ok({ Forgotten, Kept: backups.length - Forgotten } satisfies ForgottenJson);
}

async function status(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.getBackupStatus({ ref: volumeNameParam(request) });
  return ok(backupStatusJson(await volumeCall(call)));
}

async function backUp(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { backupId } = await volumeCall(
    backend.cluster.backUpVolume({ ref: volumeNameParam(request) }),
  );
  return ok({ ID: backupId } satisfies IdJson);
}

async function restore(request: RestRequest, context: RestContext): Promise<Reply> {
  const { backup, message } = await buildRestoreRequest(
    request,
    context,
    volumeNameParam(request, "target"),
  );
  const started = transferStartedJson(
    await volumeCall(context.backend.cluster.restoreVolume(message)),
  );
  return ok({ ...started, Backup: volumeBackupJson(backup) } satisfies RestoreStartedJson);
}

async function planRestore(request: RestRequest, context: RestContext): Promise<Reply> {
  const { backup, message } = await buildRestoreRequest(
    request,
    context,
    request.query.get("into") ?? "",
  );
  const { volumes } = await volumeCall(context.backend.cluster.getRestorePlan(message));
  return ok({
    Backup: volumeBackupJson(backup),
    Volumes: volumes.map(({ ref, services }) => ({ ID: ref, Services: services })),
  } satisfies RestorePlanJson);
}

// Builds the restore request for the leader. The repository is read here, because that may exceed an RPC deadline.
// "Companions" are other volumes that were backed up with this one, and are restored with it unless `alone` is set.
async function buildRestoreRequest(request: RestRequest, context: RestContext, into: string) {
  const source = volumeNameParam(request);
  const target = into || source;
  const node = request.query.get("node");
  if (node === "") throw badRequest("the parameter node is empty: give a node's hostname or ID");
  const isAlone = queryFlag(request.query, "alone");
  const backupSet = isAlone
    ? ([await volumeCall(findRequestedBackup(request, context))] as const)
    : await volumeCall(findRequestedBackupSet(request, context));
  const [backup, ...others] = backupSet;
  const companions = others.flatMap((other) => {
    // When restoring into another volume, each companion goes to the corresponding volume beside the target.
    const ref = counterpartOf(other.volumeId, source, target);
    const wouldOverwriteSource =
      target !== source && backupSet.some(({ volumeId }) => volumeId === ref);
    return ref === undefined || wouldOverwriteSource ? [] : savedVolume(ref, other);
  });
  const confirmed = request.query.get("volumes")?.split(",");
  const message = {
    ...savedVolume(target, backup),
    ...(target === source ? { stack: backup.stack ?? "" } : { isFromOther: true }),
    companions: confirmed ? confirmedCompanions(confirmed, target, companions) : companions,
    ...(confirmed && { isConfirmed: true }),
    alone: isAlone,
    ...(queryFlag(request.query, "allowMetadataLoss") && { allowsMetadataLoss: true }),
    ...(queryFlag(request.query, "giveUpHost") && { givesUpHost: true }),
    backupAt: toTimestamp(backup.timeMs),
    node: node ?? "",
  };
  return { backup, message };
}

function confirmedCompanions(
  ids: readonly string[],
  target: string,
  saved: readonly SavedVolume[],
): SavedVolume[] {
  const available = [target, ...saved.map(({ ref }) => ref)];
  if (!ids.includes(target) || !ids.every((id) => available.includes(id))) {
    throw badRequest(
      `the parameter volumes must include ${target}, and only volumes of this backup: ${available.join(", ")}`,
    );
  }
  return saved.filter(({ ref }) => ids.includes(ref));
}

async function verify(request: RestRequest, context: RestContext): Promise<Reply> {
  const backup = await volumeCall(findRequestedBackup(request, context));
  const { id } = await volumeCall(
    context.backend.cluster.verifyVolume({ ref: backup.volumeId, snapshotId: backup.id }),
  );
  return ok({ ID: id, Backup: volumeBackupJson(backup) } satisfies VerifyStartedJson);
}

// The route is a POST so that it appears in the audit log.
async function fetchPath(request: RestRequest, context: RestContext): Promise<Reply> {
  const path = request.query.get("path") ?? "";
  if (
    path === "" ||
    path.length > pathLengthMax ||
    path.includes("\0") ||
    path.split("/").includes("..")
  ) {
    throw badRequest(
      `${JSON.stringify(path.slice(0, 60))} is no path in a volume: give one from its top, such as uploads/logo.png, without ".."`,
    );
  }
  const backup = await volumeCall(findRequestedBackup(request, context));
  const { isFolder, mode, content } = await volumeCall(
    context.backend.node.repository.openBackup(backup, path, request.signal),
  );
  const { ID, Time } = volumeBackupJson(backup);
  const fetched: FetchedJson = { ID, Time, Folder: isFolder, Mode: mode };
  return {
    ...stream(isFolder ? "application/x-tar" : "application/octet-stream", content),
    headers: { [fetchedHeader]: JSON.stringify(fetched) },
  };
}

async function findRequestedBackup(
  request: RestRequest,
  { backend }: RestContext,
): Promise<VolumeBackup> {
  const [ref, choice] = [volumeNameParam(request), choiceOf(request.query)];
  const backups = await backend.node.repository.volumeBackups(
    ref,
    request.signal,
    allowsPartialList(request, choice),
  );
  return withNoBackupReason(() => chooseBackup(ref, backups, choice));
}

async function findRequestedBackupSet(
  request: RestRequest,
  { backend }: RestContext,
): Promise<[VolumeBackup, ...VolumeBackup[]]> {
  const [ref, choice] = [volumeNameParam(request), choiceOf(request.query)];
  const listBackups = (id: string) =>
    backend.node.repository.volumeBackups(id, request.signal, allowsPartialList(request, choice));
  const all = [...(await listBackups(ref))];
  // A stored backup set may include volumes of other stacks. Skip those that the caller may not read.
  const forbiddenIds = new Set<string>();
  for (const id of new Set(all.flatMap(({ companions }) => companions))) {
    try {
      all.push(...(await listBackups(id)));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      forbiddenIds.add(id);
    }
  }
  const permitted = all.map((backup) => ({
    ...backup,
    companions: backup.companions.filter((id) => !forbiddenIds.has(id)),
  }));
  return withNoBackupReason(() => chooseBackupSet(ref, permitted, choice));
}

// An unreadable snapshot may be the latest backup, so the user must either name a backup or accept that.
function allowsPartialList({ query }: RestRequest, { id }: BackupChoice): boolean {
  return id !== undefined || queryFlag(query, "partial");
}

// Lets a client tell a missing backup from a missing node or repository.
function withNoBackupReason<T>(choose: () => T): T {
  try {
    return choose();
  } catch (cause) {
    if (!isClusterError(cause, "NOT_FOUND")) throw cause;
    throw new ClusterError("NOT_FOUND", cause.message, { cause, ...because("no-backup") });
  }
}

function savedVolume(ref: string, { id, diskBytes, writers }: VolumeBackup): SavedVolume {
  return {
    ref,
    snapshotId: id,
    diskBytes,
    ...(writers && { writers: { hostnames: [...writers] } }),
  };
}

// Validated because the name becomes a restic tag, in which a comma means "and".
function volumeNameParam(request: RestRequest, key = "name"): string {
  const name = param(request, key);
  if (/^[\w.@-]{0,511}$/.test(name)) return name;
  throw badRequest(`${JSON.stringify(name.slice(0, 60))} is not the name of a volume`);
}

// An empty value, such as from an unset shell variable, must not select the latest backup.
function choiceOf(query: URLSearchParams): BackupChoice {
  const at = query.get("at");
  if (at === null) return {};
  if (/^[\da-f]{4,64}$/.test(at)) return { id: at };
  if (rfc3339Pattern.test(at) && !Number.isNaN(Date.parse(at))) return { atMs: Date.parse(at) };
  throw badRequest(
    "the parameter at must be a backup's ID, or a time such as 2026-03-01T14:30:00Z",
  );
}
