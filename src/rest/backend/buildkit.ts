import type { Duplex } from "node:stream";
import type { OnBuildAction } from "../../model/images/build-request.ts";

/** BuildKit's API on this node. Each connection is served until it closes. */
export interface LocalBuildKit {
  /** Answers the calls of a client. */
  serveControl(socket: Duplex, onAction: OnBuildAction): Promise<void>;
  /** Returns what serves the connection on which a client offers its files. Throws for an id that is wrong or taken. */
  acceptSession(id: string, sharedKey: string): (socket: Duplex) => Promise<void>;
}
