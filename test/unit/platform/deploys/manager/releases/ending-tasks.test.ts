import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { evaluateGoal } from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

/** The tasks of one slot end at these seconds after the deploy. */
function verdictOn({
  ends = [1, 10, 20],
  state = "COMPLETE",
  task = {},
}: {
  ends?: number[];
  state?: "COMPLETE" | "FAILED";
  task?: TaskInput;
}) {
  const tasks = ends.map((seconds) =>
    aTask({
      id: `task${seconds}`,
      meta: { createdAt: { seconds } },
      desiredState: "SHUTDOWN",
      status: { state, timestamp: { seconds } },
      ...task,
    }),
  );
  const service = aService({ spec: aServiceSpec({ task: task.spec ?? aTaskSpec() }) });
  const view = stateWith({ node: [aHost(1)], service: [service], task: tasks });
  return evaluateGoal(view, service, "stable", { sinceMs: 0, nowMs: 30_000, timeoutMs: 600_000 });
}

const withoutAdvice = having({ kind: "failed", message: /^(?!.*meant to end)/ });

table("a deployed service whose tasks keep ending", verdictOn, {
  "fails after three crashes in 20 seconds": [{ state: "FAILED" }, withoutAdvice],
  "gets more time after three quick crashes": [
    { state: "FAILED", ends: [1, 10, 19] },
    having({ kind: "working" }),
  ],
  "gets a third attempt": [{ state: "FAILED", ends: [1, 20] }, having({ kind: "working" })],
  "gets advice if they end well": [{}, having({ message: /give it restart: "no"$/ })],
  "is told to replace its restart policy": [
    { task: { spec: aTaskSpec({ restart: { condition: "RESTART_ANY" } }) } },
    having({ message: /in place of its restart policy$/ }),
  ],
  "gets no advice if it has a route": [
    { task: { serviceAnnotations: { labels: { "skep.routes": "a.test:80" } } } },
    withoutAdvice,
  ],
});
