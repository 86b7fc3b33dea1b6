import assert from "node:assert/strict";
import { showingServices } from "../../../src/cli/service/service-events.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import type { NodeStatus } from "../../../src/gen/skep/NodeStatus.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import {
  removeService,
  warnOfObsoleteTasks,
} from "../../../src/operations/wait/unconfirmed-stops.ts";
import { waitForService } from "../../../src/operations/wait/wait.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../support/fakes/builders.ts";
import { aSession } from "../../support/fakes/session.ts";

describe("a command whose service has a task on another node", () => {
  let daemon: ControlDaemon;
  beforeEach(async () => {
    daemon = await ControlDaemon.start();
  });
  afterEach(() => daemon.stop());

  function prepare(state: NodeStatus["state"], task: TaskInput) {
    const spec = aServiceSpec({ replicated: { replicas: 0 } });
    daemon.memory.seed("service", aService({ spec, updateStatus: { state: "UPDATE_COMPLETED" } }));
    daemon.memory.seed("node", aNode({ status: { state } }));
    daemon.memory.seed("task", aTask(task));
    const lines: string[] = [];
    const print = (text: string) => void lines.push(text);
    const client = new ApiClient(daemon.address);
    return {
      lines,
      session: aSession({ client, print, warn: print, interrupted: AbortSignal.abort() }),
    };
  }

  const warning =
    "node host1 is unreachable, so 1 task of service web may run there until its daemon reaches the managers";
  const named = [warning, "Service service1 is updated, but host1 may still run old tasks"];
  const converged = ["Service service1 converged"];
  const removed = { desiredState: "REMOVE" } as const;
  const replaced = { desiredState: "SHUTDOWN" } as const;
  const outdated = {
    ...replaced,
    specVersion: { index: 0 },
    spec: { container: { image: "old" } },
  };
  const cases: [name: string, state: NodeStatus["state"], task: TaskInput, want: string[]][] = [
    ["names a down node after scaling", "DOWN", removed, named],
    ["names a down node after an update", "DOWN", outdated, named],
    ["names a disconnected node", "DISCONNECTED", removed, named],
    [
      "mentions a stop under way",
      "READY_NODE",
      removed,
      ["Old tasks have yet to stop on host1", ...converged],
    ],
    ["ignores a failover", "DOWN", replaced, converged],
    ["ignores an ended task", "DOWN", { ...removed, status: { state: "FAILED" } }, converged],
    ["ignores an unsent task", "DOWN", { ...removed, status: { state: "PENDING" } }, converged],
  ];
  for (const [name, state, task, want] of cases) {
    it(name, async () => {
      const { session, lines } = prepare(state, task);
      await waitForService(showingServices(session), "service1", { quiet: false });
      assert.deepEqual(lines.slice(1), want);
    });
  }

  it("waits for a node that has just been cut off", async () => {
    const { session, lines } = prepare("READY_NODE", removed);
    const ready = await session.client.nodes.list();
    const lost = ready.map((node) => ({
      ...node,
      Status: { ...node.Status, State: "down" as const },
    }));
    let calls = 0;
    session.client.nodes.list = async () => (++calls < 3 ? ready : lost);
    await waitForService(
      showingServices({ ...session, interrupted: new AbortController().signal }),
      "service1",
      {
        quiet: false,
      },
    );
    assert.deepEqual(lines.slice(1), named);
  });

  it("warns even if it is quiet", async () => {
    const { session, lines } = prepare("DOWN", removed);
    await waitForService(showingServices(session), "service1", { quiet: true });
    assert.deepEqual(lines, [warning]);
  });

  for (const kind of ["nodes", "tasks"] as const) {
    it(`succeeds if it cannot list ${kind} for the warning`, async () => {
      const { session } = prepare("DOWN", removed);
      session.client[kind].list = () => Promise.reject<never>(new ApiError(403, "forbidden"));
      assert.equal(await warnOfObsoleteTasks(session, "service", "web"), undefined);
      await removeService(session, "web");
      assert.deepEqual(await session.client.services.list(), []);
    });
  }
});
