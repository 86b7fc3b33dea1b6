/** The response of POST /console/service/rollback-preview of `skep dashboard`. */
export interface RollbackPreviewJson {
  /** One changed field on each line. */
  readonly diff: string;
  /** The current revision, which the rollback then expects. */
  readonly ifRevision: number | undefined;
  /** Why the restored revision may not work. */
  readonly risk: string | undefined;
}
