/** An item of GET /expiries: a stack that the leader will remove with its volumes. */
export interface ExpiryJson {
  readonly Stack: string;
  readonly ExpiresAt: string;
  /** It is being removed, and leaves the list when that is done. */
  readonly Ending: boolean;
}
