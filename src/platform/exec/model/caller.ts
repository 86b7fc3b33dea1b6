/** The standard streams of a command's caller, as the command's node uses them when they bypass the leader. */
export interface Caller {
  /** Ends only when the caller has sent all of its input. */
  readonly stdin: AsyncIterable<Buffer> | undefined;
  /** Resolves when the next chunk may be written. Rejects when the caller has gone. */
  write(stream: "stdout" | "stderr", chunk: Buffer): Promise<void>;
}

/**
 * The ALPN name of a connection from a command's node to the caller's manager, which uses `base/channels`. The node
 * sends the caller's key as a note, and the manager answers "accepted". The node then opens a channel each for stdin,
 * stdout and stderr. The manager sends the note "delivered" when the caller has got all output.
 */
export const callerProtocol = "skep-exec/1";
export const callerNotes = { accepted: "accepted", delivered: "delivered" } as const;
