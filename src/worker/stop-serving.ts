import { serviceLabels } from "../api/syntax/service-labels.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../gen/skep/AssignmentsMessage.ts";
import type { NodeAddresses } from "../platform/worker/floating/node-addresses.ts";
import type { NodeProxy } from "../platform/worker/proxy/node-proxy.ts";
import { messageCodec } from "../rpc/load-proto.ts";
import { type AssignmentSet, emptyAssignmentSet } from "./agent/assignment-set.ts";

const codec = messageCodec<AssignmentsMessageInput, AssignmentsMessage>("AssignmentsMessage");
const servingKinds = ["network", "endpoint", "service", "proxy", "route", "certificate"] as const;
/** Busy connections would go on writing to data that the cluster has given up. */
const noWaits = { [serviceLabels.stopDrainPeriod]: "0s", [serviceLabels.stopDelay]: "0s" };

interface ServingWorker {
  readonly proxy: Pick<NodeProxy, "follow">;
  readonly floating: Pick<NodeAddresses, "follow">;
  assigned(): AssignmentSet;
  assignments(message: AssignmentsMessage): Promise<void>;
}

/**
 * Stops the tasks, routes, published ports and floating addresses of a node that is no longer part of its cluster. The
 * assignments of a later session bring it back into service.
 */
export async function stopServing(worker: ServingWorker): Promise<void> {
  worker.floating.follow([]);
  await Promise.all([
    worker.assignments(planLastAssignments(worker.assigned())),
    // A proxy from before the daemon's start follows only a complete set.
    worker.proxy.follow({ ...emptyAssignmentSet, isComplete: true }, Promise.resolve()),
  ]);
}

/** Pure: tasks are stopped and not withdrawn, which would delete their logs and anonymous volumes. */
export function planLastAssignments(set: AssignmentSet): AssignmentsMessage {
  const stops = [...set.task.values()].map((task) => {
    const labels = { ...task.serviceAnnotations?.labels, ...noWaits };
    const serviceAnnotations = { ...task.serviceAnnotations, labels };
    const stopped = { ...task, serviceAnnotations, desiredState: "SHUTDOWN" as const };
    return { assignment: { task: stopped } };
  });
  const removals = servingKinds.flatMap((kind) =>
    [...set[kind].keys()].map((id) => ({
      action: "ASSIGNMENT_REMOVE" as const,
      assignment: { [kind]: { id } },
    })),
  );
  return codec.decode(codec.encode({ type: "INCREMENTAL", changes: [...stops, ...removals] }));
}
