import { must } from "../../../src/base/assert.ts";
import { type Clock, sleep } from "../../../src/base/clock.ts";
import type { AssignmentsMessageInput } from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { workerNode } from "../cluster/agent.ts";
import type { SimLeader } from "../data/manager.ts";

const name = "w1";
const reportMs = 200;

/** A node on which every task starts, and ends at once if its command is `true`. Resolves when its session is open. */
export async function startWorker({ store, leadership }: SimLeader, clock: Clock): Promise<void> {
  const [node, dispatcher, { signal }] = [
    workerNode(name),
    must(leadership.dispatcher, "a leader"),
    new AbortController(),
  ];
  await store.update((tx) => tx.create("node", node));
  const id = await new Promise<string>((resolve, reject) => {
    const hello = { description: must(node.description, "a description"), address: name };
    dispatcher
      .session(name, hello, async ({ sessionId = "" }) => resolve(sessionId), signal)
      .catch(reject);
  });
  const take = async ({ resultsIn = "" }: AssignmentsMessageInput) => {
    await sleep(clock, 1);
    dispatcher.acknowledge(name, id, resultsIn);
  };
  const report = async () => {
    for (;;) {
      await sleep(clock, reportMs);
      dispatcher.heartbeat(name, id);
      const updates = [...store.view().all("task")].flatMap((task) => {
        const [state, status] = [nextState(task), must(task.status, "a status")];
        return state && state !== status.state
          ? { taskId: task.id, status: { ...status, state, timestamp: toTimestamp(clock.now()) } }
          : [];
      });
      if (updates.length > 0) await dispatcher.updateTaskStatus(name, id, updates);
    }
  };
  // Both end with the leader.
  void Promise.allSettled([
    dispatcher.assignments(name, { sessionId: id }, take, signal),
    report(),
  ]);
}

function nextState({ status, desiredState, spec }: Task): Task["desiredState"] | undefined {
  if (!["ASSIGNED", "READY", "RUNNING"].includes(status?.state ?? "")) return undefined;
  if (desiredState === "READY") return status?.state === "ASSIGNED" ? "READY" : undefined;
  if (desiredState !== "RUNNING" && desiredState !== "COMPLETE") return "SHUTDOWN";
  return status?.state === "RUNNING" && spec?.container?.args[0] === "true"
    ? "COMPLETE"
    : "RUNNING";
}
