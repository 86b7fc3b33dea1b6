import assert from "node:assert/strict";
import type { TaskReasonKind } from "../../../../../../src/api/syntax/reasons/kinds.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { applyPreflightStatus } from "../../../../../../src/manager/dispatcher/preflight-index.ts";
import { hasClaim } from "../../../../../../src/model/claim.ts";
import {
  updateState,
  userRequestReason,
  waitReasonOf,
} from "../../../../../../src/model/reasons.ts";
import { evaluateGoal } from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import { evaluateService } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import { faultText } from "../../../../../../src/platform/monitoring/manager/service-status/texts.ts";
import { updateReasonFromText } from "../../../../../../src/store/migrations/reason-texts.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { VolumeCluster, withVolumes } from "../../../../../support/volumes/volume-cluster.ts";
import { exit1, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

const sinceMs = nowMs - 900_000;
const hour = { seconds: 3600 };
const because = (kind: TaskReasonKind, allowedMs = 0): TaskInput => ({
  status: { reason: { kind, allowedMs } },
});

function world(tasks: readonly Task[], given: ServiceInput = {}) {
  const memory = createMemoryStore(new FakeClock(sinceMs));
  memory.seed("cluster", aCluster());
  memory.seed("node", aNode());
  memory.seed("service", aService(given));
  memory.seed("task", ...tasks);
  const view = memory.store.view();
  return { view, service: must(view.get("service", "service1"), "the service") };
}

describe("a release with a timeout of one minute, after ten minutes without a change", () => {
  const check = (startPeriod: object) => ({
    spec: aTaskSpec({ container: { healthcheck: { startPeriod } } }),
  });
  const stopping = (stopGracePeriod: object, labels = {}) => [
    task("RUNNING", 800, "", {
      desiredState: "SHUTDOWN",
      spec: aTaskSpec({ container: { stopGracePeriod } }),
      serviceAnnotations: { labels },
    }),
    task("READY", 600, "", { desiredState: "READY" }),
  ];
  const delayed = { spec: aTaskSpec({ restart: { delay: hour } }) };
  const job = { spec: aServiceSpec({ replicatedJob: { totalCompletions: 1 } }) };
  const run = { slot: 0, jobIteration: { index: 0 }, desiredState: "COMPLETE" } as const;
  const up = task("RUNNING", 600);
  const placeless = task("PENDING", 600, "x", because("no-node"));
  const updating = (update: object): ServiceInput => ({
    spec: aServiceSpec({ update }),
    updateStatus: { state: "UPDATING" },
  });
  const canary = (watchedTaskId: string): ServiceInput => ({
    updateStatus: { state: "UPDATING", traffic: { watchedTaskId } },
  });
  const former = {
    specVersion: { index: 999 },
    spec: aTaskSpec({ container: { image: "former" } }),
  };
  const crashing = [task("FAILED", 9, exit1, former), task("RUNNING", 3, "", former)];

  const waits: Record<string, [Task[], ServiceInput?]> = {
    "a start period": [[task("STARTING", 600, "", check(hour))]],
    "the start period of an image": [
      [task("STARTING", 600, "", because("health-check", 3_600_000))],
    ],
    "a pull that advances": [[task("PREPARING", 600, "x", because("pulling"))]],
    "that of an older node": [[task("PREPARING", 600, "pulling 1GB/9GB, 2h left")]],
    "a pull beside a former version that crashes": [
      [...crashing, task("PREPARING", 600, "x", because("pulling"))],
      updating({}),
    ],
    "a grace period": [stopping(hour)],
    "a drain period": [stopping({}, { "skep.stop-drain-period": "1h" })],
    "a stop delay": [stopping({}, { "skep.stop-delay": "1h" })],
    "a restart delay": [
      [
        task("FAILED", 601, exit1, delayed),
        task("READY", 600, "", { ...delayed, desiredState: "READY" }),
      ],
    ],
    "a job that runs": [[task("RUNNING", 600, "", run)], job],
    "the delay of an update": [[up], updating({ delay: hour })],
    "its monitor time": [[up], updating({ monitor: hour })],
    "the delay of a rollback": [
      [up],
      { updateStatus: { state: "ROLLBACK_STARTED", rollback: { delay: hour } } },
    ],
    "a canary": [[up], canary(up.id)],
    "a pause on request": [
      [placeless],
      { updateStatus: { state: "UPDATE_PAUSED", reason: userRequestReason } },
    ],
  };
  const fails: typeof waits = {
    "a start period that is over": [[task("STARTING", 600, "", check({ seconds: 60 }))]],
    "a healthy task that does not listen": [
      [task("STARTING", 600, "x", { ...check(hour), ...because("node-wait") })],
    ],
    "a stalled pull": [[task("PREPARING", 600, "pulling 1GB/9GB", because("pull-stalled"))]],
    "a stop that hangs": [stopping({ seconds: 10 })],
    "a job without a node": [[task("PENDING", 600, "x", run)], job],
    "a canary without a node": [[placeless], canary("")],
    "a task without a node, however long it would be watched": [
      [placeless],
      updating({ monitor: hour }),
    ],
    "a task without a node, whose explanation changes with each crash of the former version": [
      [...crashing, task("PENDING", 2, "x", because("no-node"))],
      updating({}),
    ],
    "a stalled pull beside those crashes": [
      [...crashing, task("PREPARING", 600, "x", because("pull-stalled"))],
      updating({}),
    ],
    "tasks that their node keeps rejecting": [
      [9, 8, 7, 6, 5].map((age) => task("REJECTED", age, "x", because("node-fault"))),
    ],
  };
  for (const [verb, want, rows] of [
    ["waits for", "working", waits],
    ["fails for", "failed", fails],
  ] as const) {
    for (const [name, given] of Object.entries(rows)) {
      it(`${verb} ${name}`, () => {
        const { view, service } = world(...given);
        assert.equal(
          evaluateGoal(view, service, "stable", { sinceMs, timeoutMs: 60_000, nowMs }).kind,
          want,
        );
      });
    }
  }
});

describe("a release that brings back a replica whose last task still writes", () => {
  it("waits for that task's grace period, and no longer", async () => {
    const cluster = new VolumeCluster().start();
    await cluster.deploy("db", withVolumes());
    cluster.stopsTasks = false;
    await cluster.deploy("db", withVolumes({ replicas: 0 }));
    const wait = { sinceMs: cluster.memory.clock.now(), timeoutMs: 1_000 };
    await cluster.deploy("db", withVolumes());
    await cluster.stop();
    const service = must(cluster.view.byName("service", "db"), "the service");
    const kindAfter = (ms: number) =>
      evaluateGoal(cluster.view, service, "stable", { ...wait, nowMs: wait.sinceMs + ms }).kind;
    assert.deepEqual([kindAfter(15_000), kindAfter(120_000)], ["working", "failed"]);
  });
});

describe("a service without a task", () => {
  const annotations = { name: "web", labels: { "skep.routes": "shop.test:80" } };
  const once = { spec: aTaskSpec({ restart: { condition: "RESTART_ON_FAILURE" } }) };
  const nowhere = {
    global: {},
    task: aTaskSpec({ placement: { constraints: ["node.labels.a==b"] } }),
  };
  const rows: Record<string, [Task[], ServiceInput, problem?: RegExp]> = {
    "a script that has ended": [[task("COMPLETE", 9, "", once)], {}],
    "a route's server that has ended": [
      [task("COMPLETE", 9, "", { ...once, serviceAnnotations: annotations })],
      { spec: aServiceSpec({ annotations }) },
      /runs 0 of 1 tasks: its command ended with exit code 0/,
    ],
    "a global service for nodes that do not exist": [[], { spec: aServiceSpec(nowhere) }],
    "such a service with a route": [
      [],
      { spec: aServiceSpec({ ...nowhere, annotations }) },
      /no node meets its constraints/,
    ],
    "a route with 0 replicas": [
      [],
      { spec: aServiceSpec({ annotations, replicated: { replicas: 0 } }) },
    ],
  };
  for (const [name, [tasks, given, problem]] of Object.entries(rows)) {
    it(`is the same to releases and problems: ${name}`, () => {
      const { view, service } = world(tasks, given);
      const standing = evaluateService(view, service, nowMs);
      const { kind } = evaluateGoal(view, service, "stable", {
        sinceMs: nowMs,
        timeoutMs: 60_000,
        nowMs,
      });
      assert.match(faultText(service, standing), problem ?? /^$/);
      assert.deepEqual([standing.serves, kind], problem ? [false, "failed"] : [true, "done"]);
    });
  }
});

describe("reasons", () => {
  it("of updates are stated in their texts too", () => {
    const failed = { kind: "task-failed", taskId: "t1", detail: "" } as const;
    for (const state of ["UPDATE_PAUSED", "ROLLBACK_STARTED", "ROLLBACK_PAUSED"] as const)
      for (const reason of [
        userRequestReason,
        failed,
        { ...failed, kind: "bad-answers", detail: "9 errors" } as const,
      ])
        assert.deepEqual(updateReasonFromText(updateState(state, reason).message), reason);
  });

  it("keep a claim while the task's trial pulls its image", () => {
    const claiming = task("PENDING", 9, "", {
      ...because("claim"),
      trial: { id: "t", nodeId: "node1" },
    });
    const status = must(task("PREPARING", 1, "x", because("pulling")).status, "the status");
    const after = must(
      applyPreflightStatus(
        claiming,
        { trialId: "t", nodeId: "node1", status },
        { managerId: "", nowMs },
      ),
      "the task",
    );
    assert.deepEqual([hasClaim(after), waitReasonOf(after)], [true, "pulling"]);
  });
});
