import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import type { Journal } from "../../../../../../src/platform/problems/manager/journal/journal.ts";
import { ProblemWatch } from "../../../../../../src/platform/problems/manager/journal/problem-watch.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import type { InputOf, TableName } from "../../../../../../src/store/objects.ts";
import { Store } from "../../../../../../src/store/store.ts";
import { aNode, aService } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  entriesIn,
  eventsIn,
  MemoryTables,
  startJournal,
} from "../../../../../support/fakes/memory-journal.ts";
import { createMemoryStore, MemoryProposer } from "../../../../../support/fakes/memory-proposer.ts";
import { ReleaseCluster, step } from "../../../deploys/manager/releases/release-cluster.ts";

const textsOf = async (...args: Parameters<typeof entriesIn>) =>
  (await entriesIn(...args)).map(({ Text }) => Text);

describe("the journal", () => {
  it("has releases with their outcome, once for all managers, and also after an upgrade", async () => {
    const cluster = new ReleaseCluster();
    const { clock, store } = cluster.memory;
    const tables = new MemoryTables(clock);
    const journal = startJournal(cluster.memory, tables);
    startJournal(cluster.memory, tables);
    for (const image of ["web:1", "web:2", "web:bad"])
      await cluster.deploy({ services: [step("web", image), step("db", "db:1")] });
    await cluster.deploy({ isRollback: true, rollbackTo: 1 });
    const entries = (await entriesIn(journal)).filter(({ Kind }) => Kind !== "failure");
    assert.deepEqual(
      entries
        .slice(1)
        .map(({ Text, User, IsFault }) => [Text.replace(/ (in|after) .*/, ""), User, IsFault]),
      [
        ["Release 1 of stack shop was deployed", "ann", false],
        ["Release 2 of stack shop began: shop_web with web:2", "ann", false],
        ["Release 2 of stack shop was deployed", "ann", false],
        ["Release 3 of stack shop began: shop_web with web:bad", "ann", false],
        ["Release 3 of stack shop failed", "ann", true],
        [
          "Release 4 of stack shop began as a rollback to release 1: shop_web with web:1",
          "ann",
          false,
        ],
        ["Release 4 of stack shop was deployed", "ann", false],
      ],
    );
    assert.equal((await entriesIn(journal, { service: "shop_db" })).length, 2);
    const upgraded = createMemoryStore(clock);
    const fresh = startJournal(upgraded);
    for (const _ of [1, 2])
      await upgraded.store.stateMachine.restore(store.stateMachine.snapshot());
    assert.deepEqual(await entriesIn(fresh), entries);
  });

  const three = { replicatedJob: { maxConcurrent: 2, totalCompletions: 3 } };
  const twice = { restart: { condition: "RESTART_ON_FAILURE", maxAttempts: 1 } } as const;
  for (const [name, image, more, want] of [
    ["of several tasks", "migrate:1", three, /^Job shop_job completed in \d+s$/],
    ["on all nodes", "migrate:1", { replicated: null, globalJob: {} }, /completed in \d+s$/],
    ["that fails at each attempt", "job:bad", { ...three, task: twice }, /failed after \d+s: ./],
  ] as const) {
    it(`has one entry for a run ${name}`, async () => {
      const cluster = new ReleaseCluster();
      const journal = startJournal(cluster.memory);
      await cluster.control.createService({ spec: step("job", image, more).spec ?? null });
      await cluster.run(60);
      const [, ...runs] = await textsOf(journal, { listsRuns: true });
      assert.equal(runs.length, 1, runs.join());
      assert.match(runs.join(), want);
    });
  }

  it("has each run of a scheduled job", async () => {
    const cluster = new ReleaseCluster();
    const journal = startJournal(cluster.memory);
    const annotations = { name: "tick", labels: { "skep.schedule": "* * * * *" } };
    const { spec = null } = step("tick", "migrate:1", { annotations, ...three });
    await cluster.control.createService({ spec });
    await cluster.run(190);
    const [, ...runs] = await textsOf(journal, { listsRuns: true });
    assert.match(runs.join(""), /^(Job tick completed in \ds){3}$/);
  });

  it("leaves out what has expired when the log is replayed", async () => {
    const memory = createMemoryStore();
    const tables = new MemoryTables({ now: () => memory.clock.now() + 40 * 86_400_000 });
    const journal = startJournal(memory, tables);
    memory.seed("service", aService());
    assert.deepEqual([await textsOf(journal), await eventsIn(journal)], [[], []]);
  });

  function change<T extends TableName>(
    table: T,
    before: InputOf[T],
    after: InputOf[T],
    want: string,
  ) {
    it(`says "${want}"`, async () => {
      const memory = createMemoryStore();
      memory.seed(table, before);
      const journal = startJournal(memory);
      memory.force((tx) => {
        const stored = must(tx.get(table, before.id ?? ""), table);
        tx.update(table, completeObject(table, { ...before, ...after, meta: stored.meta }));
      });
      assert.equal((await textsOf(journal)).join(), want);
    });
  }
  const down = { status: { state: "DOWN", message: "no heartbeat" } } as const;
  change("node", aNode(), down, "Node host1 went down: no heartbeat");
  change("node", aNode(down), { status: { state: "READY_NODE" } }, "Node host1 came back");
  change("node", aNode(), { status: { state: "UNKNOWN" } }, "");
  change("node", aNode(), { managerStatus: { leader: true } }, "Manager host1 became the leader");
  const transfer = { id: "t", toNodeId: "b", copyId: "new", snapshotId: "0123456789" };
  const moving = { id: "data", name: "data", home: { hostname: "a", copyId: "old" }, transfer };
  const done = { transfer: null, home: { copyId: "new" } };
  change("volume", moving, done, "Volume data was moved from a to b");
  change(
    "volume",
    { ...moving, transfer: { ...transfer, kind: "TRANSFER_RESTORE" } },
    done,
    "Volume data was restored on b from backup 01234567",
  );
  change(
    "volume",
    moving,
    { transfer: null, failure: { transferId: "t", reason: "full" } },
    "Volume data could not be moved from a to b: full",
  );
  change("cluster", { id: "c" }, { restoreIds: ["r"] }, "The swarm went on from a backup");
  change(
    "service",
    aService(),
    { autoscale: { changes: [{ from: 1, to: 2, reason: "busy" }] } },
    "Service web was scaled from 1 to 2 replicas: busy",
  );

  it("has true times while the cluster's time is a year ahead", async () => {
    const [clock, proposer] = [new FakeClock(), new MemoryProposer()];
    const ahead = { now: () => clock.now() + 365 * 86_400_000 };
    const store = new Store({
      proposer,
      clock: ahead,
      trueNow: () => clock.now(),
      log: silentLogger,
    });
    proposer.attach(store.stateMachine);
    const journal = startJournal({ store, clock });
    await store.update((tx) => tx.create("service", aService()));
    const range = { sinceMs: clock.now(), untilMs: clock.now() };
    assert.deepEqual(await textsOf(journal, range), ["Service web was created"]);
    assert.equal((await eventsIn(journal, range)).length, 1);
  });

  it("lets repetitions neither push out nor bury the rest", async () => {
    const memory = createMemoryStore();
    const tables = new MemoryTables(memory.clock);
    const journal: Journal = startJournal(memory, tables);
    const fact = { type: "release-ended", number: 1, tookMs: 0 } as const;
    journal.record({ id: "r", atMs: 1, stack: "shop", services: ["web"], fact });
    for (let minute = 1; minute <= 2_880; minute += 1) {
      const stamp = { id: `${minute}`, atMs: minute * 60_000 };
      journal.record({ ...stamp, services: ["tick"], fact: { type: "run", tookMs: 2_000 } });
      const cause = `error ${minute}`;
      journal.record({
        ...stamp,
        services: ["loop"],
        fact: { type: "failure", task: "loop.1", cause, count: 1 },
      });
      if (minute % 1_440 === 700)
        journal.record({ ...stamp, services: ["nightly"], fact: { type: "run", tookMs: 0 } });
    }
    const texts = await textsOf(journal, { limit: 10 });
    assert.deepEqual(
      [texts.length, ...texts.slice(0, 2)],
      [
        10,
        "Release 1 of stack shop was deployed in 0s",
        "Job tick completed in 2s (2880 times in 47h59m0s)",
      ],
    );
    tables.rowsRead = 0;
    assert.equal((await textsOf(journal, { service: "web" })).length, 1);
    assert.equal(
      (await textsOf(journal, { service: "tick", listsRuns: true, limit: 3 })).length,
      3,
    );
    assert.ok(tables.rowsRead < 10, `${tables.rowsRead} rows were read`);
    assert.ok(must(tables.rows.get("journal"), "rows").size < 100);
    tables.rows.delete("journal-repeats");
    assert.equal((await textsOf(journal, { service: "nightly" })).length, 2);
  });

  it("has a problem's beginning and end across an election, but no passing one", async () => {
    const memory = createMemoryStore();
    const journal = startJournal(memory);
    let [leader, looks, changes] = ["a", 0, 0];
    let present: Problem[] = [];
    for (const nodeId of ["a", "b"]) {
      const problems = async () => {
        looks += 1;
        return present;
      };
      const roles = {
        isLeader: () => leader === nodeId,
        hasLeader: () => leader === "a" || nodeId === "b",
      };
      new ProblemWatch({
        ...memory,
        ...roles,
        nodeId,
        journal,
        problems,
        log: silentLogger,
      }).start();
    }
    const have = async (seconds: number, ...texts: string[]) => {
      present = texts.map((text) => problemOf(swarmSubject, "backup", text, text));
      changes += 1;
      memory.seed("task", { id: `t${changes}` });
      await memory.clock.run(seconds * 1000);
    };
    await have(5, "long", "short");
    await have(295, "long");
    assert.ok(looks < 15, `${looks} looks`);
    leader = "b";
    await have(60, "long");
    await have(60);
    leader = "a";
    await have(60);
    assert.deepEqual(
      (await textsOf(journal)).map((text) => text.replace(/,.*/, "")),
      [
        "A problem began: long",
        "A problem began: as manager a sees it",
        "A problem was over after 6m0s: long",
        "A problem was over after 2m0s: as manager a sees it",
      ],
    );
  });
});
