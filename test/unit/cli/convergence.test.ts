import assert from "node:assert/strict";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import type { ServiceJson, ServiceModeJson } from "../../../src/api/wire/service.ts";
import type { TaskJson, TaskStateJson } from "../../../src/api/wire/task.ts";
import { showingServices } from "../../../src/cli/service/service-events.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import { convergenceOf } from "../../../src/operations/wait/convergence.ts";
import { waitForService } from "../../../src/operations/wait/wait.ts";
import { wireStanding } from "../../support/console/wire-objects.ts";
import { aSession } from "../../support/fakes/session.ts";

const object = { Version: { Index: 1 }, CreatedAt: "", UpdatedAt: "" };

function aService(Mode: ServiceModeJson, more: Partial<ServiceJson> = {}): ServiceJson {
  return {
    ...object,
    ID: "svc1",
    Spec: { Name: "web", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode },
    Endpoint: {},
    Standing: wireStanding(0, Mode.Replicated?.Replicas ?? 1),
    ...more,
  };
}

function aTask(Slot: number, State: TaskStateJson, more: Partial<TaskJson> = {}): TaskJson {
  return {
    ...object,
    ID: `task${Slot}${State}`,
    Labels: {},
    Spec: { ForceUpdate: 0 },
    Slot,
    NodeID: "node1",
    Status: { State, PortStatus: {} },
    DesiredState: "running",
    Volumes: null,
    ...more,
  };
}

function aNode(ID: string, more: Partial<NodeJson> = {}): NodeJson {
  return {
    ...object,
    ID,
    Spec: { Labels: {}, Availability: "active" },
    Description: { Hostname: ID, Platform: {}, Resources: {}, Engine: {}, TLSInfo: {} },
    Status: { State: "ready" },
    ...more,
  };
}

const two = { Replicated: { Replicas: 2 } };
const nodes = [aNode("node1"), aNode("node2")];

describe("convergence of a service", () => {
  const running = [aTask(1, "running"), aTask(2, "running")];
  for (const { name, ready, tasks, want } of [
    { name: "one of two runs", ready: 1, tasks: running.slice(1), want: false },
    { name: "all run", ready: 2, tasks: running, want: true },
    {
      name: "a task of before is on its way out",
      ready: 2,
      tasks: [...running, aTask(3, "running", { DesiredState: "shutdown" })],
      want: true,
    },
    {
      name: "one too many still runs",
      ready: 2,
      tasks: [...running, aTask(3, "running")],
      want: false,
    },
    {
      name: "two tasks in a slot count once",
      ready: 2,
      tasks: [...running, aTask(1, "ready")],
      want: true,
    },
  ]) {
    it(name, () => {
      const service = aService(two, { Standing: wireStanding(ready, 2) });
      assert.equal(convergenceOf(service, tasks, nodes).converged, want);
    });
  }

  it("has a line for each slot, with its error", () => {
    const failing = aTask(2, "rejected");
    failing.Status.Err = `no such image ${"x".repeat(100)}`;
    const { lines } = convergenceOf(aService(two), [aTask(1, "starting"), failing], nodes);
    assert.equal(lines[0], "1/2: starting");
    assert.match(lines[1] ?? "", /^2\/2: rejected {3}no such image x+…$/);
  });

  const ended = { DesiredState: "shutdown" } as const;
  const failed = (Slot: number, Err: string, second: number): TaskJson =>
    aTask(Slot, "failed", {
      ...ended,
      ID: Err,
      CreatedAt: `2026-01-01T00:00:0${second}Z`,
      Status: { State: "failed", Err, PortStatus: {} },
    });
  const reasons: { name: string; tasks: TaskJson[]; want: string[] }[] = [
    { name: "nothing failed", tasks: [aTask(1, "starting"), aTask(2, "running")], want: [] },
    {
      name: "the one that replaces it has not started yet: the last error",
      tasks: [failed(1, "new", 2), failed(1, "old", 1), aTask(1, "ready"), aTask(2, "running")],
      want: ["1/2: new"],
    },
    { name: "no other is made", tasks: [failed(2, "why", 1)], want: ["2/2: why"] },
    {
      name: "the one that replaces it runs",
      tasks: [failed(1, "why", 1), aTask(1, "running"), aTask(2, "running")],
      want: [],
    },
  ];
  for (const { name, tasks, want } of reasons) {
    it(`has the error of a slot whose task does not run: ${name}`, () => {
      assert.deepEqual(convergenceOf(aService(two), tasks, nodes).errors, want);
    });
  }

  it("has no lines when there are many tasks", () => {
    const many = aService({ Replicated: { Replicas: 21 } });
    assert.deepEqual(convergenceOf(many, [], nodes).lines, []);
  });
});

describe("waiting for a service", () => {
  const running = [aTask(1, "running"), aTask(2, "running")];

  /**
   * A session that returns the given states one after the other, and then repeats the last. Each request takes two
   * seconds.
   */
  function session(states: readonly Partial<ServiceJson>[], tasks: readonly TaskJson[][]) {
    const printed: string[] = [];
    const interrupted = new AbortController();
    let look = 0;
    const get = async (path: string): Promise<unknown> => {
      if (path === "/nodes") return nodes;
      if (path === "/tasks") return tasks[Math.min(look - 1, tasks.length - 1)];
      if (path.endsWith("/revisions"))
        return [
          { Number: 2, IsCurrent: true, Cause: "update", Outcome: "failed" },
          { Number: 1, IsTarget: true },
        ];
      look += 1;
      const current = tasks[Math.min(look - 1, tasks.length - 1)] ?? [];
      const ready = current.filter(({ Status }) => Status.State === "running").length;
      const state = states[Math.min(look - 1, states.length - 1)];
      return aService(two, { Standing: wireStanding(ready, 2), ...state });
    };
    const made = aSession({
      client: Object.assign(new ApiClient("unix:///unused"), { get }),
      print: (text) => void printed.push(text),
      warn: (text) => void printed.push(text),
      interrupted: interrupted.signal,
      // Time advances only with each request.
      now: () => look * 5_000,
    });
    return { session: made, printed, interrupted, looks: () => look };
  }

  it("ends when the tasks have run for the monitor time", async () => {
    const fake = session([{}], [running]);
    await waitForService(showingServices(fake.session), "svc1", { quiet: false });
    assert.deepEqual(fake.printed, [
      "overall progress: 2 out of 2 tasks",
      "Service svc1 converged",
    ]);
    assert.equal(fake.looks(), 2);
  });

  it("waits for an election, but not for a swarm that stays without a leader", async () => {
    const waitWith = (refusals: number): Promise<void> => {
      const fake = session([{ UpdateStatus: { State: "completed" } }], [running]);
      const { client } = fake.session;
      const get = client.get;
      let calls = 0;
      client.get = (path) =>
        calls++ < refusals ? Promise.reject(new ApiError(503, "no leader")) : get(path);
      const now = (): number => calls * 20_000;
      return waitForService(showingServices({ ...fake.session, now }), "svc1", { quiet: true });
    };
    await waitWith(1);
    await assert.rejects(waitWith(2), { message: "no leader" });
  });

  it("ends immediately when an update has completed", async () => {
    const fake = session([{ UpdateStatus: { State: "completed" } }], [running]);
    await waitForService(showingServices(fake.session), "svc1", { quiet: true });
    assert.equal(fake.looks(), 1);
    assert.deepEqual(fake.printed, []);
  });

  const failures: { name: string; status: ServiceJson["UpdateStatus"]; want: RegExp }[] = [
    {
      name: "a paused update",
      status: { State: "paused", Message: "update paused due to failure" },
      want: /service update paused: update paused due to failure; .*resume \S+ --if-revision 2`; .*--to 1 /,
    },
    {
      name: "a paused rollback",
      status: { State: "rollback_paused", Message: "why" },
      want: /service rollback paused: why/,
    },
    {
      name: "an update that was rolled back",
      status: { State: "rollback_completed", Message: "rollback completed" },
      want: /service rolled back: rollback completed/,
    },
  ];
  for (const { name, status, want } of failures) {
    it(`fails with ${name}`, async () => {
      const fake = session([status === undefined ? {} : { UpdateStatus: status }], [running]);
      await assert.rejects(
        waitForService(showingServices(fake.session), "svc1", { quiet: true }),
        want,
      );
    });
  }

  it("reports the reason of a rollback that started while waiting", async () => {
    const Message = "update rolled back due to failure of task x";
    const states = [
      { UpdateStatus: { State: "rollback_started", Message } as const },
      { UpdateStatus: { State: "rollback_completed", Message: "rollback completed" } as const },
    ];
    const fake = session(states, [running]);
    await assert.rejects(waitForService(showingServices(fake.session), "svc1", { quiet: true }), {
      message: `service rolled back: ${Message}`,
    });
  });

  it("does not fail for a requested rollback", async () => {
    const fake = session([{ UpdateStatus: { State: "rollback_completed" } }], [running]);
    await waitForService(showingServices(fake.session), "svc1", { quiet: true, rollback: true });
  });

  it("overwrites its lines on a terminal, and wraps them at its width", async () => {
    const fake = session([{}], [[], running]);
    const inTerminal = { ...fake.session, terminal: true, columns: 20 };
    await waitForService(showingServices(inTerminal), "svc1", {
      quiet: false,
    });
    assert.deepEqual(fake.printed.slice(0, 2), [
      "overall progress: 0\nout of 2 tasks\n1/2: new\n2/2: new",
      "\u001b[4A\u001b[Joverall progress: 2\nout of 2 tasks\n1/2: running\n2/2: running\nverify: waiting to\nsee that tasks are\nstable",
    ]);
  });

  it("prints each error once when the output is not a terminal", async () => {
    const rejected = aTask(2, "rejected");
    rejected.Status.Err = "no such image";
    const waiting = [aTask(1, "running"), rejected];
    const fake = session([{}], [waiting, waiting, running]);
    await waitForService(showingServices(fake.session), "svc1", { quiet: false });
    assert.deepEqual(fake.printed, [
      "overall progress: 1 out of 2 tasks",
      "2/2: no such image",
      "overall progress: 2 out of 2 tasks",
      "Service svc1 converged",
    ]);
  });

  it("ends on Ctrl-C without stopping the update", async () => {
    const fake = session([{}], [[]]);
    fake.interrupted.abort();
    await waitForService(showingServices(fake.session), "svc1", { quiet: true });
    assert.match(fake.printed.join("\n"), /continuing in background[\s\S]*service ps svc1/);
  });
});
