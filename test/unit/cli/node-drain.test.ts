import assert from "node:assert/strict";
import { ApiClient } from "../../../src/client/connection/client.ts";
import type { NodeStatusInput } from "../../../src/gen/skep/NodeStatus.ts";
import { waitUntilEmpty } from "../../../src/operations/nodes/await-drain.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aNode, aTask } from "../../support/fakes/builders.ts";
import { aSession } from "../../support/fakes/session.ts";

describe("the wait for a drained node's task", () => {
  // An interrupted command says this instead of waiting.
  const waits = /^Operation continuing/;
  const ends = /^host1 is down, so it cannot stop its tasks/;
  const answering = { state: "DOWN", hostAnswers: true } as const;
  const cases: [name: string, status: NodeStatusInput, isReplaced: boolean, want: RegExp][] = [
    ["goes on while the node can report the stop", { state: "READY_NODE" }, true, waits],
    ["ends if the host is dead", { state: "DOWN" }, false, ends],
    ["goes on while the task serves without its daemon", answering, false, waits],
    ["ends once such a task is replaced", answering, true, ends],
  ];
  for (const [name, status, isReplaced, want] of cases) {
    it(name, async () => {
      const daemon = await ControlDaemon.start();
      daemon.memory.seed("node", aNode({ id: "node1", status }));
      daemon.memory.seed(
        "task",
        aTask({
          nodeId: "node1",
          status: { state: "RUNNING" },
          desiredState: "SHUTDOWN",
          unreachable: { isReplaced },
        }),
      );
      const lines: string[] = [];
      const print = (text: string) => void lines.push(text);
      const client = new ApiClient(daemon.address);
      const session = aSession({ client, print, warn: print, interrupted: AbortSignal.abort() });
      await waitUntilEmpty(session, "node1", "host1", {}).finally(() => daemon.stop());
      assert.match(lines.at(-1) ?? "", want);
    });
  }
});
