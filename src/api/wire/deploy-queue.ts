/**
 * The body of POST /stacks/{name}/queue, which takes or renews a place in the stack's deploy queue. A ticket that is not
 * renewed for 15 seconds is dropped. DELETE /stacks/{name}/queue?ticket=TICKET gives it up.
 */
export interface QueueRequestJson {
  /** A random ID. Without one, the client takes no place, and only learns of the release in progress. */
  readonly Ticket?: string;
  readonly Client?: string;
  /** Also reports the release of a `stack deploy` whose client has left. A deploy may otherwise take over from it. */
  readonly WaitsForTransient?: boolean;
}

/** It is the client's turn if nobody is ahead, and there is no release. */
export interface QueueJson {
  /** The users of the earlier tickets. */
  readonly Ahead: readonly string[];
  /** The number of the newest release that has ended, or 0. */
  readonly EndedRelease: number;
  /** The release in progress. */
  readonly Release?: {
    readonly Number: number;
    readonly User: string;
    readonly Transient: boolean;
  };
}
