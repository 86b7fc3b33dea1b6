import type { RepositoryDamageJson, RepositoryJson } from "../../../api/wire/swarm-repository.ts";
import type { RepositoryAccess } from "../../../gen/skep/RepositoryAccess.ts";
import type { RepositoryDamage } from "../../../gen/skep/RepositoryDamage.ts";
import type { RepositorySpec } from "../../../gen/skep/RepositorySpec.ts";
import { toDuration } from "../../../model/time.ts";
import { swarmIntervalMs } from "../../../platform/backups/model/swarm-interval.ts";
import type { RepositoryData } from "../../backend/swarm-repository.ts";
import { readBase64 } from "../fields/base64.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { durationJson, millisJson, readDuration, timestampJson } from "../fields/time.ts";

/** Reads a RepositorySpecJson. */
export function readRepositorySpec(object: JsonObject): RepositorySpec {
  return {
    location: object.text("Location"),
    passwordSecret: object.text("PasswordSecret"),
    s3AccessKeySecret: object.text("S3AccessKeySecret"),
    s3SecretKeySecret: object.text("S3SecretKeySecret"),
    s3Region: object.text("S3Region"),
    s3CaSecret: object.text("S3CASecret"),
    sftpKeySecret: object.text("SFTPKeySecret"),
    sftpHostKeys: object.texts("SFTPHostKeys"),
    clusterInterval: readDuration(object, "SwarmInterval"),
    clusterKeepDays: object.integer("SwarmKeepDays", { min: 1, max: 3650 }),
  };
}

/** Reads a RepositoryAccessJson. */
export function readRepositoryAccess(object: JsonObject): RepositoryAccess {
  return {
    location: object.text("Location"),
    password: readBase64(object, "Password"),
    s3AccessKey: readBase64(object, "S3AccessKey"),
    s3SecretKey: readBase64(object, "S3SecretKey"),
    s3Region: object.text("S3Region"),
    s3Ca: readBase64(object, "S3CA"),
    sftpKey: readBase64(object, "SFTPKey"),
    sftpHostKeys: object.texts("SFTPHostKeys"),
    repositoryId: "",
    keyId: "",
    host: "",
    earlierHosts: [],
  };
}

export function repositoryJson({
  id,
  spec,
  status,
  host,
  images,
  volumes,
}: RepositoryData): RepositoryJson {
  const lastBackup = status?.backupAt
    ? { Snapshot: status.snapshotId, Time: timestampJson(status.backupAt) }
    : undefined;
  return {
    ID: id,
    Spec: {
      Location: spec?.location ?? "",
      PasswordSecret: spec?.passwordSecret ?? "",
      S3AccessKeySecret: spec?.s3AccessKeySecret ?? "",
      S3SecretKeySecret: spec?.s3SecretKeySecret ?? "",
      S3Region: spec?.s3Region ?? "",
      S3CASecret: spec?.s3CaSecret ?? "",
      SFTPKeySecret: spec?.sftpKeySecret ?? "",
      SFTPHostKeys: spec?.sftpHostKeys ?? [],
      SwarmInterval: durationJson(toDuration(swarmIntervalMs(spec))) ?? 0,
      SwarmKeepDays: spec?.clusterKeepDays ?? 0,
    },
    Host: host,
    Images: { Needed: images.needed, Saved: images.saved, Errors: images.errors },
    ...(volumes && {
      Volumes: {
        Added: volumes.added.map(({ id, sizeBytes }) => ({ ID: id, Size: sizeBytes })),
        From: millisJson(volumes.fromMs),
        Keep: volumes.keep,
        Unsaved: volumes.unsaved,
      },
    }),
    ...(lastBackup ? { LastBackup: lastBackup } : {}),
    BackupError: status?.backupError ?? "",
    PruneError: status?.pruneError ?? "",
    ListError: status?.listError ?? "",
    Check: {
      Pending: Boolean(status?.checkOrder),
      ...(status?.checkedAt && { Time: timestampJson(status.checkedAt) }),
      Error: status?.checkError ?? "",
      ...(status?.damage && { Damage: damageJson(status.damage) }),
    },
  };
}

function damageJson(damage: RepositoryDamage): RepositoryDamageJson {
  return {
    Message: damage.text,
    InProgress: damage.isNew,
    Files: damage.files,
    Snapshots: damage.snapshots.map(({ id, at, content, isForeign }) => {
      return { ID: id, Time: timestampJson(at), Content: content, Foreign: isForeign };
    }),
    SnapshotCount: damage.snapshotCount,
  };
}
