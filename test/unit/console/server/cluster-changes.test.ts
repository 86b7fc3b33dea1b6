import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { applyChanges, emptyCluster } from "../../../../src/console/pages/state/cluster.ts";
import { clusterChanges } from "../../../../src/console/server/cluster-changes.ts";
import { emptyClusterSnapshot } from "../../../../src/console/server/read-cluster.ts";
import { wireNode, wireService, wireTask } from "../../../support/console/wire-objects.ts";

describe("the changes that the console sends to its page", () => {
  const kept = wireTask(1, "running");
  const tasks = [kept, wireTask(2, "starting"), wireTask(3, "failed")];
  const before = { nodes: [wireNode("up")], services: [wireService(1)], tasks };

  it("are none for an unchanged cluster", () => {
    assert.equal(clusterChanges(before, structuredClone(before)), undefined);
  });

  it("contain only what has changed, and lead to the new state", () => {
    const started = wireTask(2, "running", "running", { Version: { Index: 2 } });
    const after = { ...before, services: [wireService(2)], tasks: [kept, started] };
    const changes = must(clusterChanges(before, after), "changes");
    assert.deepEqual(changes.tasks, { changed: [started], removed: ["t3"] });
    const first = applyChanges(
      emptyCluster,
      must(clusterChanges(emptyClusterSnapshot, before), "changes"),
    );
    const second = applyChanges(first, changes);
    assert.deepEqual([...second.tasks.values()], after.tasks);
    assert.deepEqual([...second.services.values()], after.services);
    assert.equal(second.nodes, first.nodes);
  });
});
