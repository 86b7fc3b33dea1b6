/** An item of GET /expiries: a stack that the leader will remove with its volumes. */
export interface ExpiryJson {
  readonly Stack: string;
  readonly ExpiresAt: string;
  /** The stack is being removed. It disappears from the list when that is done. */
  readonly Ending: boolean;
}

/** An item of DELETE /stacks/{name}/objects. */
export interface ObjectRemovalJson {
  /** "service", "secret", "config" or "network" */
  readonly Kind: string;
  readonly Name: string;
  /** Why the object stays. Empty if it was removed. */
  readonly Error: string;
  readonly IsInUse: boolean;
}
