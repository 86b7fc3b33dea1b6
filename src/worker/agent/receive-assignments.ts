import { must } from "../../base/assert.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { AssignmentsMessage } from "../../gen/skep/AssignmentsMessage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { HistoryGuard } from "./history-guard.ts";
import { busyTimeoutMs, type HeartbeatSession } from "./send-heartbeats.ts";

export interface ReceiveAssignmentsDeps {
  readonly channels: Pick<ChannelPool, "unary" | "serverStream">;
  readonly listener: { assignments(message: AssignmentsMessage): Promise<void> };
  readonly history?: Pick<HistoryGuard, "admit"> | undefined;
  readonly log: Logger;
}

/** Passes the assignments of a session to the listener, and acknowledges them. Rejects when their stream ends. */
export async function receiveAssignments(
  { address, sessionId, signal }: HeartbeatSession,
  { channels, listener, history, log }: ReceiveAssignmentsDeps,
): Promise<void> {
  const stream = channels.serverStream(
    address,
    "Dispatcher",
    "Assignments",
    { sessionId, takesParts: true },
    { signal },
  );
  const options = { timeoutMs: busyTimeoutMs, signal };
  const requestCheckpoint = () =>
    channels.unary(address, "Dispatcher", "Checkpoint", { sessionId }, options);
  let lastVersion: string | undefined;
  let parts: AssignmentsMessage[] = [];
  for await (const part of stream) {
    if (part.type === "INCREMENTAL" && part.appliesTo !== lastVersion) {
      throw new ClusterError("OUT_OF_DATE", "an assignments message is missing");
    }
    lastVersion = part.resultsIn;
    parts.push(part);
    if (part.more) continue;
    const message = joinParts(parts);
    parts = [];
    if (history) await history.admit(message, requestCheckpoint);
    const acknowledge = async (): Promise<void> => {
      await listener.assignments(message);
      if (message.needsNoAck) return;
      await channels.unary(
        address,
        "Dispatcher",
        "AckAssignments",
        { sessionId, resultsIn: message.resultsIn },
        options,
      );
    };
    // Not awaited, so that the next message can be received while the networks are being updated.
    acknowledge().catch((error: unknown) => {
      if (!signal.aborted) {
        log.warn({ err: errorMessage(error) }, "could not acknowledge assignments");
      }
    });
  }
  throw new ClusterError("UNAVAILABLE", `manager ${address} ended the assignments`);
}

/** Joins the parts of a large message into one. */
function joinParts(parts: readonly AssignmentsMessage[]): AssignmentsMessage {
  const first = must(parts[0], "a part");
  const last = must(parts.at(-1), "a last part");
  if (first === last) return first;
  const changes = parts.flatMap((part) => part.changes);
  return { ...first, resultsIn: last.resultsIn, changes, more: false };
}
