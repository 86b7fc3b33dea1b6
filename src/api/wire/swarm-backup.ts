/**
 * The header with the key of a backup, in the response of POST /swarm/backup and in the request POST /swarm/restore.
 */
export const backupKeyHeader = "X-Skep-Backup-Key";

/** The response of POST /swarm/restore. */
export interface RestoredSwarmJson {
  NodeID: string;
  ClusterID: string;
  /** Time of the backup (RFC 3339). Later changes are lost. */
  BackupCreatedAt: string;
}
