/** The response of POST /secrets/{id}/versions and /configs/{id}/versions, which are not part of Docker's API. */
export interface FileVersionJson {
  /** The id of the version that is current now. */
  ID: string;
  /** False if the name had this content already. */
  Changed: boolean;
  /** In a deploy: the content has not changed at its source, so the current one stays. */
  Kept?: boolean;
  /** The names of the services that are being updated to the version. */
  UpdatedServices: string[];
  Warnings: string[];
}
