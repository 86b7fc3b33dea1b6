import assert from "node:assert/strict";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { servicesThatNeed } from "../../../../src/manager/orchestrator/needed-objects.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { specWith } from "../../../support/raft/toy-cluster.ts";

const old = aServiceSpec(specWith("old"));
const ran = { runningAt: { seconds: 1 } };
const running = { desiredState: "RUNNING", status: { state: "RUNNING", ...ran } } as const;
const stopping = { ...running, desiredState: "SHUTDOWN" } as const;
const successor = { ...running, id: "next", spec: aServiceSpec().task, specVersion: { index: 9 } };

describe("servicesThatNeed", () => {
  const cases: { name: string; service?: ServiceInput; tasks?: TaskInput[]; want?: RegExp }[] = [
    {
      name: "a running update",
      service: { updateStatus: { state: "UPDATING" } },
      want: /rolled back/,
    },
    {
      name: "a paused update",
      service: { updateStatus: { state: "UPDATE_PAUSED" } },
      want: /rolled back/,
    },
    {
      name: "a paused rollback",
      service: { updateStatus: { state: "ROLLBACK_PAUSED" } },
      want: /rolled back/,
    },
    { name: "a completed update", service: { updateStatus: { state: "UPDATE_COMPLETED" } } },
    { name: "a completed rollback", service: { updateStatus: { state: "ROLLBACK_COMPLETED" } } },
    { name: "an update that has not begun yet", tasks: [running], want: /older task/ },
    {
      name: "a crashed task that will be restarted",
      tasks: [{ desiredState: "SHUTDOWN", status: { state: "FAILED", ...ran } }],
      want: /older task/,
    },
    { name: "a task that was replaced and still stops", tasks: [stopping, successor] },
    {
      name: "a removed service",
      service: { updateStatus: { state: "UPDATING" }, pendingDelete: true },
      tasks: [running],
    },
  ];
  for (const { name, service, tasks = [], want } of cases) {
    it(`${want ? "keeps" : "frees"} what the previous spec uses: ${name}`, () => {
      const memory = createMemoryStore();
      memory.seed("node", aNode());
      memory.seed(
        "service",
        aService({ specVersion: { index: 9 }, previousSpec: old, ...service }),
      );
      for (const task of tasks) {
        memory.seed(
          "task",
          aTask({ spec: old.task, specVersion: { index: 1 }, nodeId: "node1", ...task }),
        );
      }
      const users = servicesThatNeed(
        memory.store.view(),
        [],
        ({ container }) => container?.image === "old",
      );
      assert.match(users.map(({ note }) => note).join(), want ?? /^$/);
      assert.equal(users.length, want ? 1 : 0);
    });
  }
});
