import type { Duplex } from "node:stream";
import type { BuildSource, OnBuildAction } from "../../model/images/build-request.ts";

/** BuildKit's API on this node. Each connection is served until it closes. */
export interface LocalBuildKit {
  /** Answers the calls of a client. */
  serveControl(socket: Duplex, user: string, onAction: OnBuildAction): Promise<void>;
  /** Returns what serves the connection on which a client offers its files. Throws for an id that is wrong or taken. */
  acceptSession(id: string, sharedKey: string): (socket: Duplex) => Promise<void>;
  /**
   * Adds the secrets, logins and ssh agents of a session to what a request has sent. With the name of a `dockerfile`,
   * the files come from the session too.
   */
  withSession(
    sent: BuildSource,
    session: { readonly sessionId: string; readonly dockerfile: string | undefined },
    signal: AbortSignal,
  ): Promise<BuildSource>;
  startTrace(): BuildTrace;
}

/** Converts what happens in one build into messages of BuildKit's progress, which may be empty. */
export interface BuildTrace {
  add(output: string, step?: number): Uint8Array;
  succeed(imageId: string, tags: readonly string[]): Uint8Array;
  fail(error: string): Uint8Array;
}
