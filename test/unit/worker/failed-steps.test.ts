import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import type { AssignmentsMessage } from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import { containerIdOf } from "../../../src/model/task-name.ts";
import { adoptTasks } from "../../../src/worker/adopt-tasks.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import { receiveAssignments } from "../../../src/worker/agent/receive-assignments.ts";
import { Reporter } from "../../../src/worker/agent/reporter.ts";
import { ContainerTasks } from "../../../src/worker/executor/container-task.ts";
import { NodeTasks } from "../../../src/worker/node-tasks.ts";
import { VolumeDrivers } from "../../../src/worker/volumes/volume-drivers.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";
import { inOrder, Steps, success } from "../../support/fakes/faults.ts";
import { aRecord, aStandalone } from "../../support/fakes/standalone-fixtures.ts";
import { partOf } from "../../support/tables.ts";

const log = silentLogger;

inOrder("a message with assignments", ["apply", "acknowledge"], async (steps) => {
  async function* serverStream() {
    yield partOf<AssignmentsMessage>({ resultsIn: "1" });
  }
  const session = { address: "leader:2377", sessionId: "s", signal: new AbortController().signal };
  const channels = { serverStream, unary: steps.step("acknowledge") } as never;
  const listener = { assignments: steps.step("apply") };
  await assert.rejects(receiveAssignments(partOf(session), { channels, listener, log }), /ended/);
  await settle();
  await settle();
});

// The leader stops a replaced task once all nodes have acknowledged that they no longer send traffic to it.
for (const step of ["update the load balancers", "update the DNS"]) {
  inOrder("the application of assignments", [step, success], (steps) => {
    const tasks = new NodeTasks(
      partOf({
        overlay: {
          apply: steps.step("update the load balancers"),
          removeVacantSandboxes: async () => {},
          portHolders: () => [],
        },
        dns: { setNames() {}, flush: steps.step("update the DNS") },
        taskLinks: { tasks: () => [] },
        onAssignments() {},
        refreshDescription() {},
        clock: new FakeClock(),
        log,
      }),
      partOf({ save: async () => {} }),
      undefined,
    );
    return tasks.assign(partOf({ changes: [] }), undefined);
  });
}

inOrder("the check for a leader", ["send", success], async (steps) => {
  const clock = new FakeClock();
  const reporter = new Reporter({ clock, log });
  reporter.connected(steps.step("send"), []);
  const isAcknowledged = reporter.pingLeader()(100, new AbortController().signal);
  void clock
    .run(1)
    .then(settle)
    .then(() => clock.run(100));
  assert.ok(await isAcknowledged);
});

// A volume or an address that is released first could get a second user while the container still runs.
const removal = ["remove the container", "release the volumes", "release the addresses"] as const;

inOrder(
  "the removal of a task",
  ["retain the log", "mark the anonymous volumes", ...removal, success],
  (steps) => {
    const containers = new ContainerTasks(
      partOf({
        runtime: {
          find: () => partOf({ labels: {} }),
          spec: () => partOf({ labels: {}, imageId: "image1" }),
          logPath: () => "",
          remove: steps.step("remove the container"),
        },
        storage: {
          abandon: steps.step("mark the anonymous volumes"),
          release: steps.step("release the volumes"),
        },
        networking: { detach: steps.step("release the addresses") },
        retainLog: steps.step("retain the log"),
        onContainer() {},
        images: { find: () => undefined },
        clock: new FakeClock(),
        log,
      }),
    );
    return containers.remove(aTask());
  },
);

describe("a container whose task a new daemon does not know", () => {
  const adopt = (steps: Steps, statuses: Map<string, TaskStatus>) =>
    adoptTasks(
      emptyAssignmentSet,
      statuses,
      partOf({
        runtime: {
          list: () => [
            partOf({ id: containerIdOf("task1"), labels: { "com.docker.swarm.task.id": "task1" } }),
          ],
          remove: steps.step("remove the container"),
        },
        volumes: {
          abandon: steps.step("mark the anonymous volumes"),
          release: steps.step("release the volumes"),
        },
        networking: { restore() {}, detach: steps.step("release the addresses") },
        overlay: { sandboxes: () => [] },
      }),
    );

  inOrder(
    "if the task was withdrawn",
    ["mark the anonymous volumes", ...removal, success],
    (steps) => adopt(steps, new Map([["task1", partOf({})]])),
  );

  it("keeps its anonymous volumes if the task was lost", async () => {
    const steps = new Steps();
    await adopt(steps, new Map());
    assert.deepEqual([...steps.begun], removal);
  });
});

inOrder(
  "the removal of a standalone container",
  [
    "record the intent",
    "release the addresses",
    "release the volumes",
    "remove the record",
    success,
  ],
  (steps) => {
    const { container, deps } = aStandalone(aRecord(), new FakeClock());
    steps.patch("record the intent", deps.records, "save");
    steps.patch("release the addresses", deps.networks, "close");
    steps.patch("release the volumes", deps.volumes, "release");
    steps.patch("remove the record", deps.records, "remove");
    return container.remove({ force: false, volumes: false });
  },
);

inOrder(
  "the removal of a plugin's volume",
  ["ask the plugin", "remove the record", success],
  (steps) =>
    new VolumeDrivers(
      partOf({ remove: steps.step("remove the record") }),
      partOf({ remove: steps.step("ask the plugin") }),
      new FakeClock(),
    ).remove(
      partOf({ name: "data", plugin: { name: "share" }, mountpoint: "/nonexistent" }),
      false,
    ),
);
