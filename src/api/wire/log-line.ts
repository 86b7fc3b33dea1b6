/** A line of GET /stacks/{name}/logs, and of a service's or task's logs with `json=1`. */
export interface LogLineJson {
  /** RFC 3339 with nine fractional digits, by the node's clock. */
  readonly Time: string;
  readonly Service: string;
  /** The service with the slot or the node's ID, such as "shop_web.2". */
  readonly Task: string;
  readonly TaskID: string;
  readonly NodeID: string;
  readonly Stream: "stdout" | "stderr";
  /** Without the line break. */
  readonly Text: string;
  /** The same in Base64, if the line is not valid UTF-8. */
  readonly Bytes?: string;
  /** The line does not match `grep`, and was asked for with `before` or `after`. */
  readonly IsContext?: true;
}

/** The last line of a log that is incomplete. */
export interface LogErrorJson {
  readonly error: string;
}

/** Sent with `grep` and `follow` when one node's lines are temporarily unavailable. The stream continues. */
export interface LogWarningJson {
  readonly warning: string;
}

export type LogRecordJson = LogLineJson | LogErrorJson | LogWarningJson;
