import type { SavedVolume } from "../../gen/skep/SavedVolume.ts";
import {
  type BackupChoice,
  chooseBackup,
  type VolumeBackup,
} from "../../model/backups/backup-series.ts";
import { chooseBackupSet } from "../../model/backups/backup-set.ts";
import { badRequest } from "../http/http-error.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { transferStartedJson } from "../translate/cluster/volume.ts";
import { backupStatusJson, volumeBackupJson } from "../translate/cluster/volume-backup.ts";
import type { BackupStartedJson, RestoreStartedJson } from "../wire/volume-backup.ts";
import { volumeCall } from "./volume-call.ts";

/** The backups of volumes, which are not part of Docker's API. */
export const volumeBackupRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/backups", handler: list, cluster: true },
  { method: "GET", pattern: "/swarm/volumes/{name}/backups", handler: list, cluster: true },
  { method: "GET", pattern: "/swarm/volumes/{name}/backup", handler: status, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/backup", handler: backUp, cluster: true },
  { method: "POST", pattern: "/swarm/volumes/{name}/restore", handler: restore, cluster: true },
];

const timeForm = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.node.repository.volumeBackups(volumeOf(request), request.signal);
  const all = queryFlag(request.query, "all");
  const backups = await volumeCall(call);
  return ok(backups.filter(({ isForeign }) => all || !isForeign).map(volumeBackupJson));
}

async function status(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const call = backend.cluster.getBackupStatus({ ref: volumeOf(request) });
  return ok(backupStatusJson(await volumeCall(call)));
}

async function backUp(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { backupId } = await volumeCall(backend.cluster.backUpVolume({ ref: volumeOf(request) }));
  return ok({ ID: backupId } satisfies BackupStartedJson);
}

// The repository is read here, because that may take longer than a call to the leader may.
async function restore(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const ref = volumeOf(request);
  const choice = choiceOf(request.query);
  const node = request.query.get("node");
  if (node === "") throw badRequest("the parameter node is empty: give a node's hostname or ID");
  const isAlone = queryFlag(request.query, "alone");
  const listed = (id: string) =>
    volumeCall(backend.node.repository.volumeBackups(id, request.signal));
  const all = [...(await listed(ref))];
  for (const id of new Set(isAlone ? [] : all.flatMap(({ companions }) => companions))) {
    all.push(...(await listed(id)));
  }
  const choose = async () =>
    isAlone ? ([chooseBackup(ref, all, choice)] as const) : chooseBackupSet(ref, all, choice);
  const [backup, ...others] = await volumeCall(choose());
  const companions = others.map(savedVolume);
  const call = backend.cluster.restoreVolume({
    ...savedVolume(backup),
    companions,
    alone: isAlone,
    node: node ?? "",
  });
  const started = transferStartedJson(await volumeCall(call));
  return ok({ ...started, Backup: volumeBackupJson(backup) } satisfies RestoreStartedJson);
}

function savedVolume({ volumeId, id, diskBytes }: VolumeBackup): SavedVolume {
  return { ref: volumeId, snapshotId: id, diskBytes };
}

// The name becomes a tag of restic, in which a comma would mean "and".
function volumeOf(request: RestRequest): string {
  const name = param(request, "name");
  if (/^[\w.@-]{0,511}$/.test(name)) return name;
  throw badRequest(`${JSON.stringify(name.slice(0, 60))} is not the name of a volume`);
}

// An empty value, as from an unset variable of a script, must not mean the latest backup.
function choiceOf(query: URLSearchParams): BackupChoice {
  const at = query.get("at");
  if (at === null) return {};
  if (/^[\da-f]{4,64}$/.test(at)) return { id: at };
  if (timeForm.test(at) && !Number.isNaN(Date.parse(at))) return { atMs: Date.parse(at) };
  throw badRequest(
    "the parameter at must be a backup's ID, or a time such as 2026-03-01T14:30:00Z",
  );
}
