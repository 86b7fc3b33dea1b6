import { isClusterError } from "../base/errors.ts";
import { ApiError } from "../client/routes/api-error.ts";
import { pause } from "./pause.ts";
import type { Session } from "./session.ts";

const retryMs = 200;
/** How long the swarm may be without a leader, or the daemon away, before the waiting fails. */
const outageMsMax = 30_000;

/** Repeats `read` during an election or a restart of the daemon, because the cluster continues the operation. */
export async function patiently<T>(session: Session, read: () => Promise<T>): Promise<T> {
  const deadlineMs = session.now() + outageMsMax;
  for (;;) {
    try {
      return await read();
    } catch (error) {
      const isUnavailable =
        error instanceof ApiError ? error.status === 503 : isClusterError(error, "UNAVAILABLE");
      if (!isUnavailable || session.now() >= deadlineMs) throw error;
      if (!(await pause(session.interrupted, retryMs))) throw error;
    }
  }
}
