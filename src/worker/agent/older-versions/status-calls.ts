import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { SendStatuses } from "../reporter.ts";
import { busyTimeoutMs, type HeartbeatSession } from "../send-heartbeats.ts";

/** For a leader that takes no stream of statuses. */
export function statusesByCalls(
  { address, sessionId, signal }: HeartbeatSession,
  channels: Pick<ChannelPool, "unary">,
): SendStatuses {
  const options = { timeoutMs: busyTimeoutMs, signal };
  return async (updates) => {
    await channels.unary(
      address,
      "Dispatcher",
      "UpdateTaskStatus",
      { sessionId, updates },
      options,
    );
  };
}
