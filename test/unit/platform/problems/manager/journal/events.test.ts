import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { WatchMessage } from "../../../../../../src/gen/skep/WatchMessage.ts";
import { watchStore } from "../../../../../../src/manager/events/watch.ts";
import { aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  eventsIn,
  MemoryTables,
  startJournal,
} from "../../../../../support/fakes/memory-journal.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

describe("the event history", () => {
  const add = (memory: ReturnType<typeof createMemoryStore>, ...ids: readonly string[]) => {
    for (const id of ids)
      memory.seed("service", aService({ id, spec: aServiceSpec({ annotations: { name: id } }) }));
  };
  const ids = (messages: readonly WatchMessage[]) => messages.map(({ id }) => id);

  it("outlasts a restart, and returns a range or the latest events", async () => {
    const memory = createMemoryStore();
    const tables = new MemoryTables(memory.clock);
    const first = startJournal(memory, tables);
    const sinceMs = memory.clock.now();
    for (let count = 0; count < 1_200; count += 1) {
      add(memory, `s${count}`);
      memory.clock.advance(1_800_000);
    }
    first.stop();
    add(memory, "late");
    const journal = startJournal(createMemoryStore(), tables);
    assert.equal((await eventsIn(journal)).length, 1_200);
    assert.deepEqual(
      ids(await eventsIn(journal, { sinceMs: sinceMs + 1, untilMs: sinceMs + 3_600_000 })),
      ["s1", "s2"],
    );
    assert.deepEqual(ids(await eventsIn(journal, { sinceMs, tail: 2 })), ["s1198", "s1199"]);
  });

  it("tells watchers the differences when the state was replaced by a snapshot", async () => {
    const clock = new FakeClock();
    const leader = createMemoryStore(clock);
    const follower = createMemoryStore(clock);
    const tables = new MemoryTables(clock);
    const journal = startJournal(follower, tables);
    const abort = new AbortController();
    const watch = watchStore(follower.store, clock, abort.signal);
    const catchUp = () => follower.store.stateMachine.restore(leader.store.stateMachine.snapshot());

    add(leader, "stays", "changes", "goes");
    leader.seed("node", aNode());
    await catchUp();
    assert.deepEqual(await eventsIn(journal), []);
    startJournal(leader, tables);

    clock.advance(1_000);
    await leader.store.update((tx) => {
      const service = must(tx.get("service", "changes"), "the service");
      const replicated = { replicas: 7 };
      tx.update("service", { ...service, spec: { ...must(service.spec, "its spec"), replicated } });
      tx.remove("service", "goes");
    });
    clock.advance(1_000);
    add(leader, "comes");
    leader.seed("service", aService({ id: "came and went", pendingDelete: true }));
    clock.advance(1_000);
    await catchUp();
    abort.abort();
    const told: WatchMessage[] = [];
    for await (const message of watch) told.push(message);
    assert.deepEqual(
      told.map(({ action, id }) => `${action} ${id}`),
      ["update changes", "create comes", "remove goes"],
    );
    assert.equal(told[0]?.attributes["replicas.new"], "7");
    assert.deepEqual(ids(await eventsIn(journal)), ["changes", "goes", "comes", "came and went"]);
  });

  it("is followed by new events without gaps or duplicates", async () => {
    const memory = createMemoryStore();
    const journal = startJournal(memory);
    add(memory, "a");
    const abort = new AbortController();
    const { past, live } = journal.events({ sinceMs: 0 }, abort.signal);
    add(memory, "b");
    const seen: string[] = [];
    for (const source of [past, live]) {
      for await (const { id } of source) {
        seen.push(id);
        if (id === "a") add(memory, "c");
        if (id === "c") abort.abort();
      }
    }
    assert.deepEqual(seen, ["a", "b", "c"]);
  });
});
