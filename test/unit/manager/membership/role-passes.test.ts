import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { RoleManager } from "../../../../src/manager/membership/role-manager.ts";
import { aNode, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import type { State } from "../../../support/fakes/states.ts";
import { partOf } from "../../../support/tables.ts";

describe("the roles are reviewed at once", () => {
  const rows: Record<string, [State, boolean]> = {
    "for a new manager": [
      { node: [aNode({ role: "MANAGER", spec: { desiredRole: "MANAGER" } })] },
      true,
    ],
    "not for a worker": [{ node: [aNode()] }, false],
    "not for a task": [{ task: [aTask()] }, false],
  };
  for (const [name, [{ node = [], task = [] }, want]] of Object.entries(rows))
    it(name, async () => {
      const { store, seed, clock } = createMemoryStore();
      let reviews = 0;
      const manager = new RoleManager({
        store,
        clock,
        log: silentLogger,
        raft: partOf({
          onMembers: () => () => {},
          status: () => {
            reviews += 1;
            return partOf({ members: [], learners: [] });
          },
        }),
      });
      manager.start();
      await clock.run(10);
      seed("node", ...node);
      seed("task", ...task);
      await clock.run(10);
      await manager.stop();
      assert.equal(reviews > 1, want);
    });
});
