import type { Duplex, Readable, Writable } from "node:stream";
import type { SentBuild } from "../../gen/skep/SentBuild.ts";
import type { BuildRequest } from "../../model/images/build-request.ts";

/** The builds of `skep`, each of which has a connection of its own. */
export interface BuildSessions {
  /**
   * Chooses the node, and returns what serves the connection. `request` was read from `query`. Throws if builds belong
   * on other nodes, and none of them can build.
   */
  prepare(
    request: BuildRequest,
    query: URLSearchParams,
    signal: AbortSignal,
  ): Promise<(socket: Duplex) => Promise<void>>;
  /** Runs a build that a manager has admitted and sent to this node. */
  serveSent(
    build: SentBuild,
    pipes: { readonly input: Readable; readonly output: Writable; readonly signal: AbortSignal },
  ): Promise<void>;
}
