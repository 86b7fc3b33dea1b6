import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { AttachNetworkResponse } from "../../../src/gen/skep/AttachNetworkResponse.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import { AttachmentTasks } from "../../../src/worker/executor/attachment-tasks.ts";
import { TaskRunner } from "../../../src/worker/executor/task-runner.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";

const containerId = "c".repeat(64);
const request = { containerId, containerName: "box", network: "net", aliases: [], address: "" };
const answer: AttachNetworkResponse = {
  ...{ taskId: "t1", networkId: "n1", networkName: "net" },
  refusedAliases: [],
};

function attachment(id = "t1", state: TaskState = "ASSIGNED"): Task {
  return aTask({
    id,
    serviceId: "",
    spec: { attachment: { containerId, containerName: "box" } },
    networks: [{ networkId: "n1", addresses: ["10.0.1.5/24"] }],
    status: { state },
  });
}

describe("the attachment tasks of a node", () => {
  let clock: FakeClock;
  let attached: Set<string>;
  let detached: string[];
  let attachments: AttachmentTasks;
  let states: string[];
  let runners: TaskRunner[];

  beforeEach(() => {
    clock = new FakeClock();
    attached = new Set();
    detached = [];
    states = [];
    runners = [];
    attachments = new AttachmentTasks({
      swarmAttachments: {
        isAttached: (id, taskId) => id === containerId && attached.has(taskId),
        detach: async (_, taskId) => {
          if (attached.delete(taskId)) detached.push(taskId);
        },
      },
      networksReady: async () => {},
      clock,
    });
  });
  afterEach(() => Promise.all(runners.map((runner) => runner.stop())));

  function run(task: Task): TaskRunner {
    const status = task.status;
    assert.ok(status !== null);
    const runner = new TaskRunner(task, status, {
      controller: attachments,
      clock,
      log: silentLogger,
      onStatus: (id, { state }) => states.push(`${id} ${state}`),
    });
    runners.push(runner);
    runner.start();
    return runner;
  }

  it("run as long as the container is attached", async () => {
    attachments.connected(async () => answer);
    const pending = attachments.attach(request);
    await settle();
    run(attachment());
    const grant = await pending;
    assert.deepEqual(grant, { ...answer, address: "10.0.1.5/24" });
    await settle();
    assert.equal(states.at(-1), "t1 STARTING");
    attached.add("t1");
    attachments.settle("t1");
    await settle();
    assert.equal(states.at(-1), "t1 RUNNING");
    attachments.released(containerId);
    await settle();
    assert.equal(states.at(-1), "t1 RUNNING");
    attached.delete("t1");
    attachments.released(containerId);
    await settle();
    assert.equal(states.at(-1), "t1 COMPLETE");
  });

  it("may arrive before the answer with their id", async () => {
    let respond: (response: AttachNetworkResponse) => void = () => {};
    attachments.connected(() => new Promise((resolve) => (respond = resolve)));
    const pending = attachments.attach(request);
    await settle();
    run(attachment());
    await settle();
    assert.equal(states.at(-1), "t1 PREPARING");
    respond(answer);
    assert.equal((await pending).address, "10.0.1.5/24");
  });

  it("do not wait for the answers to other requests", async () => {
    attachments.connected(({ network }) =>
      network === "slow" ? new Promise(() => {}) : Promise.resolve(answer),
    );
    void attachments.attach({ ...request, network: "slow" });
    const pending = attachments.attach(request);
    await settle();
    run(attachment());
    assert.equal((await pending).address, "10.0.1.5/24");
  });

  const ends: { name: string; task: Task; attached: boolean; want: string }[] = [
    {
      name: "not requested by any container",
      task: attachment(),
      attached: false,
      want: "t1 REJECTED",
    },
    {
      name: "of a container that exited while no daemon was running",
      task: attachment("t1", "RUNNING"),
      attached: false,
      want: "t1 COMPLETE",
    },
    {
      name: "of a container that was about to start",
      task: attachment("t1", "STARTING"),
      attached: false,
      want: "t1 FAILED",
    },
    {
      name: "of a container that was attached when the daemon stopped",
      task: attachment("t1", "PREPARING"),
      attached: true,
      want: "t1 RUNNING",
    },
  ];
  for (const { name, task, attached: isAttached, want } of ends) {
    it(`end immediately or continue: ${name}`, async () => {
      if (isAttached) attached.add(task.id);
      run(task);
      await settle();
      assert.equal(states.at(-1), want);
      assert.deepEqual(detached, []);
    });
  }

  it("detach the container when the managers shut them down", async () => {
    attached.add("t1");
    const runner = run(attachment("t1", "RUNNING"));
    await settle();
    await runner.remove();
    assert.deepEqual(detached, ["t1"]);
  });

  it("of an earlier run do not detach the container in a later one", async () => {
    attached.add("t2");
    const runner = run(attachment("t1", "RUNNING"));
    await settle();
    await runner.remove();
    assert.deepEqual(detached, []);
  });

  it("are requested until a manager answers, for at most 20 s", async () => {
    const pending = attachments.attach(request);
    const failed = assert.rejects(pending, /cannot reach a manager/);
    await clock.run(20_100);
    await failed;
    let calls = 0;
    attachments.connected(async () => {
      calls += 1;
      if (calls < 3) throw new ClusterError("NOT_LEADER", "another leads");
      return answer;
    });
    const again = attachments.attach(request);
    await clock.run(1_000);
    run(attachment());
    assert.equal((await again).taskId, "t1");
    attachments.connected(async () => {
      throw new ClusterError("PERMISSION_DENIED", "not attachable");
    });
    await assert.rejects(attachments.attach(request), /not attachable/);
  });

  it("are given up when the network is not set up in time", async () => {
    attachments.connected(async () => answer);
    const pending = assert.rejects(
      attachments.attach(request),
      /setting up network net on this node/,
    );
    await clock.run(20_100);
    await pending;
    run(attachment());
    await settle();
    assert.equal(states.at(-1), "t1 REJECTED");
  });
});
