import { defined } from "../../base/defined.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { DispatcherHandlers } from "../../gen/skep/Dispatcher.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import { isOlderStateError } from "../../model/node-history.ts";
import { durationMs, toDuration } from "../../model/time.ts";
import type { ServiceHandlers } from "../../rpc/api.ts";
import { checkReportSize } from "../../rpc/node-commands.ts";
import type { RoleRule } from "../../rpc/roles.ts";
import { nodeIdOf } from "../common/caller.ts";
import { notLeader } from "../common/not-leader.ts";
import { checkDescription } from "./check-description.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { fitsPeriod } from "./heartbeats.ts";
import type { LeaderUpdates } from "./leader-updates.ts";

export interface DispatcherServerDeps {
  /** Resolves when a quorum has confirmed the leader. */
  readonly readBarrier?: () => Promise<void>;
  /** Returns the dispatcher that runs in this process; undefined unless this manager is the leader. */
  readonly active: () => Dispatcher | undefined;
  readonly leaderAddress: () => string | undefined;
  /** The IP address in a node's status. Used for relayed sessions, whose source address is the relay's. */
  readonly recordedAddress?: (nodeId: string) => string | undefined;
}

/** The role that a caller needs. Managers may call these methods, too, because they are also workers. */
export const dispatcherRoles = {
  Session: "worker",
  Heartbeat: "worker",
  StreamHeartbeats: "worker",
  StreamTaskStatus: "worker",
  UpdateNodeDescription: "worker",
  Assignments: "worker",
  AckAssignments: "worker",
  Checkpoint: "worker",
  AttachNetwork: "worker",
  Report: "worker",
  WatchLeader: "worker",
} as const satisfies Readonly<Record<string, RoleRule>>;

/**
 * Handles the Dispatcher service. A manager that is not the leader responds with the leader's address. `started` waits
 * for the dispatcher of a manager that has just been elected.
 */
export function dispatcherHandlers(
  deps: DispatcherServerDeps,
  leaderUpdates: LeaderUpdates,
  started: () => Promise<void>,
): ServiceHandlers<DispatcherHandlers> {
  // Returns the running dispatcher, or throws NOT_LEADER.
  const active = (): Dispatcher => {
    const dispatcher = deps.active();
    if (dispatcher === undefined) throw notLeader(deps.leaderAddress());
    return dispatcher;
  };
  return {
    async session({ description, sessionId, isRelayed, checkpoint }, context, stream) {
      const address = isRelayed
        ? deps.recordedAddress?.(nodeIdOf(context)) || (description?.dataPathAddress ?? "")
        : splitHostPort(context.remoteAddress, 0).host;
      const write = (message: SessionMessageInput) =>
        stream.write({ ...message, takesStatusStream: true });
      checkDescription(nodeIdOf(context), description);
      // Nodes learn of a new leader before it is ready. Wait instead of rejecting them, because a rejected node backs
      // off and may then retry the dead leader.
      await started();
      await active().cloneDetector.admit(nodeIdOf(context), { sessionId, address });
      if (context.signal.aborted) return;
      // A relayed session has no direct connection to the host that could be monitored.
      active().watchHost(nodeIdOf(context), isRelayed ? "" : context.remoteAddress);
      const request = { description, address, checkpoint };
      try {
        await active().session(nodeIdOf(context), request, write, context.signal);
      } catch (error) {
        // A deposed leader lacks the newest entries too, and must redirect the node instead.
        if (isOlderStateError(error)) await deps.readBarrier?.();
        throw error;
      }
    },
    async heartbeat({ sessionId, leaving, leftSwarm, rollCall, clockMs }, context) {
      if (leaving) {
        await active().handleNodeLeave(nodeIdOf(context), sessionId, leftSwarm);
        return { period: null };
      }
      const periodMs = active().heartbeat(nodeIdOf(context), sessionId, defined({ clockMs }));
      if (rollCall) active().cloneDetector.recordResponse(nodeIdOf(context), rollCall);
      return { period: toDuration(periodMs), takesStream: true };
    },
    async streamHeartbeats(heartbeats, context) {
      for await (const beat of heartbeats) {
        const desiredPeriodMs = active().heartbeat(nodeIdOf(context), beat.sessionId, beat);
        // If the configured period has changed, end the stream. The node learns the new one from a unary heartbeat.
        if (!fitsPeriod(durationMs(beat.period, 0), desiredPeriodMs)) break;
      }
      return {};
    },
    async streamTaskStatus(requests, context, stream) {
      for await (const { sessionId, updates } of requests) {
        // An empty request is a quorum check: the node wants to know whether this manager is able to replace a task.
        if (updates.length === 0 && deps.readBarrier) await deps.readBarrier();
        else await active().updateTaskStatus(nodeIdOf(context), sessionId, updates);
        await stream.write({});
      }
    },
    async updateNodeDescription({ sessionId, description }, context) {
      checkDescription(nodeIdOf(context), description);
      await active().updateDescription(nodeIdOf(context), sessionId, description);
      return {};
    },
    async assignments(request, context, stream) {
      const write = stream.write.bind(stream);
      await active().assignments(nodeIdOf(context), request, write, context.signal);
    },
    async ackAssignments({ sessionId, resultsIn }, context) {
      active().acknowledge(nodeIdOf(context), sessionId, resultsIn);
      return {};
    },
    async checkpoint({ sessionId }, context) {
      return await active().checkpoint(nodeIdOf(context), sessionId);
    },
    async watchLeader(_request, context, stream) {
      const notify = (address: string) => void stream.write({ address }).catch(() => {});
      await leaderUpdates.watch(nodeIdOf(context), notify, context.signal);
    },
    async report(request, context) {
      checkReportSize(request);
      active().report(nodeIdOf(context), request);
      return {};
    },
    async attachNetwork({ sessionId, ...request }, context) {
      return await active().attachNetwork(nodeIdOf(context), sessionId, request);
    },
  };
}
