/** A node's download of a service's image. */
export interface ImageFetchJson {
  readonly Service: string;
  readonly Hostname: string;
  /** Such as "pulling 120MB/470MB, 12s left". */
  readonly Note: string;
}
