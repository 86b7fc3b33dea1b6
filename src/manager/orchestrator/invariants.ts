import { assert } from "../../base/assert.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { atLeast, isLegalTransition, isTerminal } from "../../model/task-state.ts";

/** What holds for each change of a task, whoever makes it. Tasks are many, so only tests and simulations assert it. */
export function assertTaskChange(before: Task, after: Task): void {
  const holds = (condition: boolean, rule: string) =>
    assert(condition, `task ${after.id}: ${rule}`);
  const [from, to] = [before.status?.state ?? "NEW", after.status?.state ?? "NEW"];
  const identity = (task: Task) => `${task.serviceId} ${task.slot} ${task.specVersion?.index}`;
  const addresses = (task: Task) => task.networks.flatMap((one) => one.addresses).join();
  holds(identity(before) === identity(after), "it keeps its service, slot and version");
  holds(isLegalTransition(from, to), `its state only advances, not from ${from} to ${to}`);
  const isAdopted =
    !!before.unreachable && before.desiredState === "SHUTDOWN" && !after.unreachable;
  holds(
    isAdopted || atLeast(after.desiredState, before.desiredState),
    "only adoption undoes a stop",
  );
  holds(!after.unreachable || atLeast(after.desiredState, "SHUTDOWN"), "unreachable means stopped");
  holds(!atLeast(to, "ASSIGNED") || isTerminal(to) || after.nodeId !== "", "it runs on a node");
  if (!atLeast(from, "ASSIGNED")) return;
  holds(before.nodeId === after.nodeId, "it stays on its node");
  holds(addresses(before) === addresses(after), "it keeps its addresses");
}
