import type { TaskReasonKind } from "../../../../../../src/api/syntax/reasons/kinds.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { evaluateService } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import { findBlocker } from "../../../../../../src/platform/monitoring/manager/service-status/find-blocker.ts";
import { aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const timestamp = { seconds: 1_700_000_000 };
const nowMs = timestamp.seconds * 1_000 + 100_000;
const slowTask = { container: { image: "app", healthcheck: { startPeriod: { seconds: 300 } } } };
const waiting = (state: TaskState, kind?: TaskReasonKind, allowedMs = 0): TaskInput => ({
  nodeId: state === "PENDING" ? "" : "node1",
  status: { state, timestamp, ...(kind && { err: "the reason", reason: { kind, allowedMs } }) },
});
const noNode = waiting("PENDING", "no-node");
const crashes = Array<TaskInput>(3).fill({
  desiredState: "SHUTDOWN",
  status: { state: "FAILED", timestamp, err: "exit 1" },
});
const two = { spec: aServiceSpec({ replicated: { replicas: 2 } }) };

table(
  "a service",
  ([tasks, given]: [TaskInput[], ServiceInput?]) => {
    const service = aService(given);
    const task = tasks.map((input, index) => aTask({ id: `task${index}`, ...input }));
    const view = stateWith({ node: [aHost(1)], service: [service], task });
    return findBlocker(view, service, evaluateService(view, service, nowMs), nowMs);
  },
  {
    "is not blocked if it runs": [[[{}]], undefined],
    "is not blocked if it is stopped": [[[noNode], { stopped: true }], undefined],
    "is not blocked by a pull": [[[waiting("PREPARING", "pulling")]], undefined],
    "is not blocked in its start period": [
      [[waiting("STARTING", "health-check", 200_000)]],
      undefined,
    ],
    "is blocked for the scheduler's reason": [
      [[noNode]],
      having({
        kind: "placement",
        cause: "service web has 0 of 1 tasks ready: the reason",
        remedy: /add or activate a node/,
        stalledMs: 100_000,
      }),
    ],
    "needs no second remedy for its volume": [
      [[waiting("PENDING", "volume")]],
      having({ kind: "placement", remedy: "" }),
    ],
    "is blocked in an update, although its old task runs": [
      [
        [
          { spec: { container: { image: "old" } }, specVersion: { index: 0 } },
          { ...waiting("PENDING", "volume"), desiredState: "READY" },
        ],
        { updateStatus: { state: "UPDATING", startedAt: timestamp } },
      ],
      having({ kind: "placement", cause: /the reason$/ }),
    ],
    "is blocked by a wrong port": [
      [[waiting("STARTING", "wrong-port")]],
      having({ kind: "wrong-port", remedy: /correct the route/ }),
    ],
    "is not blocked by a port during the start period of its health check": [
      [
        [{ ...waiting("STARTING", "wrong-port"), spec: slowTask }],
        { spec: aServiceSpec({ task: slowTask }) },
      ],
      undefined,
    ],
    "is only as blocked as the task that may still start": [
      [[noNode, { ...waiting("STARTING", "closed-port"), slot: 2 }], two],
      having({ kind: "closed-port" }),
    ],
    "has stalled if no reason is recorded": [
      [[waiting("PENDING")]],
      having({ kind: "stalled", remedy: /service ps --no-trunc web/ }),
    ],
    "is failing between the attempts of a crash loop": [
      [[...crashes, { ...waiting("READY"), desiredState: "READY" }]],
      having({ kind: "failing", cause: /keeps failing/ }),
    ],
    "is not blocked while an attempt has time left": [
      [[...crashes, waiting("STARTING", "health-check", 200_000)]],
      undefined,
    ],
  },
);
