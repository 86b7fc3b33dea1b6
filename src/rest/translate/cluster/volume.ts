import type {
  ClusterVolumeJson,
  RemovedCopiesJson,
  RemovedCopyJson,
  StaleCopyJson,
  TransferJson,
  TransferStartedJson,
} from "../../../api/wire/cluster-volume.ts";
import { defined } from "../../../base/defined.ts";
import type { OtherCopy } from "../../../gen/skep/OtherCopy.ts";
import type { RemovedCopiesResponse } from "../../../gen/skep/RemovedCopiesResponse.ts";
import type { RemovedCopy } from "../../../gen/skep/RemovedCopy.ts";
import type { TransferInfo } from "../../../gen/skep/TransferInfo.ts";
import type { TransferResponse } from "../../../gen/skep/TransferResponse.ts";
import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { timestampJson } from "../fields/time.ts";
import { fetchesField } from "./image-fetch.ts";

const kinds = {
  TRANSFER_MOVE: "move",
  TRANSFER_RESTORE: "restore",
  TRANSFER_CLONE: "restore",
  TRANSFER_USE: "use",
  TRANSFER_EMPTY: "empty",
} as const;

export function clusterVolumeJson(volume: VolumeInfo): ClusterVolumeJson {
  const { transfer, failure, backups } = volume;
  return {
    ID: volume.id,
    Name: volume.name,
    Policy: volume.policy,
    Labels: volume.labels,
    NodeID: volume.nodeId,
    Hostname: volume.hostname,
    Size: volume.sizeBytes,
    Users: volume.users,
    State: volume.state,
    Note: volume.note,
    StaleCopies: volume.otherCopies.map(staleCopyJson),
    ...defined({
      Databases: volume.databases.length > 0 ? volume.databases : undefined,
      FileOfRemoved: volume.fileOfRemoved,
      Transfer: transfer ? transferJson(transfer) : undefined,
      Failure: failure
        ? { TransferID: failure.transferId, Reason: failure.reason, At: timestampJson(failure.at) }
        : undefined,
      LastBackup: backups?.lastAt ? timestampJson(backups.lastAt) : undefined,
      RepositoryUnavailable: volume.isRepositoryUnavailable || undefined,
      LastVerified: backups?.verification?.verifiedAt
        ? timestampJson(backups.verification.verifiedAt)
        : undefined,
      BackupError: backups?.error || undefined,
    }),
  };
}

export function transferStartedJson(response: TransferResponse): TransferStartedJson {
  const { transferId, volumeIds } = response;
  return { TransferID: transferId, Volumes: volumeIds };
}

export function removedCopiesJson({ copies, skipped }: RemovedCopiesResponse): RemovedCopiesJson {
  return {
    Copies: copies.map(removedCopyJson),
    ...(skipped.length > 0 && { Skipped: skipped.map(removedCopyJson) }),
  };
}

function removedCopyJson({ volume, copyId, hostname, sizeBytes }: RemovedCopy): RemovedCopyJson {
  return { Volume: volume, ID: copyId, Hostname: hostname, Size: sizeBytes };
}

function transferJson(transfer: TransferInfo): TransferJson {
  return {
    ID: transfer.id,
    Kind: kinds[transfer.kind],
    Stage: transfer.stage === "STAGE_FINAL" ? "final" : "copying",
    Hostname: transfer.toHostname,
    CopiedBytes: transfer.copiedBytes,
    TotalBytes: transfer.totalBytes,
    ...(transfer.wait && { Wait: transfer.wait }),
    ...fetchesField(transfer.fetches),
  };
}

const replacements = {
  TRANSFER_MOVE: "move",
  TRANSFER_RESTORE: "restore",
  TRANSFER_CLONE: "restore",
  TRANSFER_USE: "use",
  TRANSFER_EMPTY: "empty",
} as const;

function staleCopyJson(copy: OtherCopy): StaleCopyJson {
  return {
    ID: copy.id,
    NodeID: copy.nodeId,
    Hostname: copy.hostname,
    Size: copy.sizeBytes,
    Aside: copy.isAside,
    ...(copy.replacedBy && { ReplacedBy: replacements[copy.replacedBy] }),
    Since: timestampJson(copy.since),
    ...(copy.expiresAt ? { ExpiresAt: timestampJson(copy.expiresAt) } : {}),
  };
}
