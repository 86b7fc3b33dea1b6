import assert from "node:assert/strict";
import { systemRandom } from "../../../../../src/base/random.ts";
import type { ServiceInput } from "../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import { fileTables } from "../../../../../src/manager/common/file-references.ts";
import { readBackup, writeBackup } from "../../../../../src/manager/recovery/backup.ts";
import { newBackupKey } from "../../../../../src/manager/recovery/backup-key.ts";
import { versionCollector } from "../../../../../src/platform/secrets/manager/collector.ts";
import { makeCurrent, putVersion } from "../../../../../src/platform/secrets/manager/versions.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../../support/fakes/builders.ts";
import { createMemoryStore, type MemoryStore } from "../../../../support/fakes/memory-proposer.ts";

for (const table of fileTables) {
  describe(`versions of a ${table}`, () => {
    let memory: MemoryStore;
    let count: number;
    const context = { nowMs: 1_000, newId: () => `v${++count}` };
    const put = (text: string, labels = {}, name = "pw") => {
      const spec = { annotations: { name, labels }, data: Buffer.from(text), templating: null };
      return memory.store.update((tx) => putVersion(tx, table, spec, context));
    };
    const current = () => memory.store.view().byName(table, "pw");
    const specWith = (id: string) => {
      const container = { image: "a", [`${table}s`]: [{ [`${table}Id`]: id }] };
      return aServiceSpec({ task: { container } });
    };

    beforeEach(() => {
      count = 0;
      memory = createMemoryStore();
      memory.seed("cluster", aCluster());
    });

    it("follow the content, and an earlier content gets its id back", async () => {
      assert.deepEqual(await put("a"), { id: "v1", outcome: "created" });
      const { index } = memory.store.view();
      assert.deepEqual(await put("a"), { id: "v1", outcome: "unchanged" });
      assert.equal(memory.store.view().index, index);
      assert.deepEqual(await put("a", { x: "1" }), { id: "v1", outcome: "unchanged" });
      assert.equal(current()?.spec?.annotations?.labels["x"], "1");
      assert.deepEqual(await put("b", {}, "PW"), { id: "v2", outcome: "changed" });
      assert.equal(current()?.spec?.annotations?.name, "pw");
      assert.deepEqual(await put("a"), { id: "v1", outcome: "changed" });
      assert.equal(current()?.id, "v1");
      assert.equal(await memory.store.update((tx) => makeCurrent(tx, table, "v2", 2_000)), true);
      assert.equal(current()?.id, "v2");
      await assert.rejects(put(""), /0 bytes given/);
    });

    it("are the same after a restore from a backup", async () => {
      for (const text of ["a", "b", "c", "b"]) await put(text);
      memory.seed("node", aNode());
      const key = newBackupKey(systemRandom);
      const metadata = {
        contentVersion: 1 as const,
        clusterId: aCluster().id,
        nodeId: aNode().id,
        index: 1,
        createdAt: "2026-01-02T03:04:05.000Z",
        skepVersion: "9.9.9",
      };
      const file = writeBackup(memory.store.stateMachine, metadata, key, systemRandom);
      const { snapshot } = await readBackup(file, key);
      memory = createMemoryStore();
      await memory.store.stateMachine.restore(snapshot);
      assert.equal(current()?.id, "v2");
      assert.deepEqual(
        [...versionCollector.allKeys(memory.store.view())],
        [`${table}/v1`, `${table}/v3`],
      );
    });

    const task = (state: "RUNNING" | "SHUTDOWN"): TaskInput => ({
      spec: specWith("v1").task,
      desiredState: "SHUTDOWN",
      status: { state },
    });
    const cases: { name: string; service?: ServiceInput; task?: TaskInput; want: string }[] = [
      { name: "nothing", want: "removed" },
      { name: "a spec", service: { spec: specWith("v1") }, want: "kept" },
      { name: "a previous spec", service: { previousSpec: specWith("v1") }, want: "kept" },
      { name: "a task that is stopping", task: task("RUNNING"), want: "kept for now" },
      { name: "a task that has ended", task: task("SHUTDOWN"), want: "removed" },
    ];
    for (const { name, service, task, want } of cases) {
      it(`are ${want} if ${name} refers to them`, async () => {
        await put("a");
        await put("b");
        if (service) memory.seed("service", aService(service));
        if (task) memory.seed("task", aTask(task));
        const view = memory.store.view();
        const key = `${table}/v1`;
        assert.deepEqual([...versionCollector.allKeys(view)], [key]);
        const { changes, wakeAtMs } = versionCollector.reconcile(view, key, context);
        assert.equal(changes.length > 0 ? "removed" : wakeAtMs ? "kept for now" : "kept", want);
        for (const object of view.all("service")) {
          const event = { kind: "remove", table: "service", object, previous: object } as const;
          assert.deepEqual([...versionCollector.keysOf(event, view)], [key]);
        }
      });
    }
  });
}
