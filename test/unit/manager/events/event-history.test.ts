import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { WatchMessage } from "../../../../src/gen/skep/WatchMessage.ts";
import { EventHistory, keptEventsMax } from "../../../../src/manager/events/event-history.ts";
import { watchStore } from "../../../../src/manager/events/watch.ts";
import { aNode, aService, aServiceSpec } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("the event history", () => {
  const add = (memory: ReturnType<typeof createMemoryStore>, ...ids: readonly string[]) => {
    for (const id of ids)
      memory.seed("service", aService({ id, spec: aServiceSpec({ annotations: { name: id } }) }));
  };
  const ids = (messages: readonly WatchMessage[]) => messages.map(({ id }) => id);
  const setUp = () => {
    const clock = new FakeClock();
    const memory = createMemoryStore(clock);
    return { clock, memory, history: new EventHistory({ clock }) };
  };

  it("contains the events between its start and its stop", () => {
    const { memory, history } = setUp();
    add(memory, "old");
    history.start(memory.store);
    add(memory, "a", "b");
    history.stop();
    add(memory, "late");
    assert.deepEqual(ids(history.since(0)), ["a", "b"]);
  });

  it("returns the events since a given time", () => {
    const { clock, memory, history } = setUp();
    history.start(memory.store);
    add(memory, "a");
    clock.advance(5_000);
    const sinceMs = clock.now();
    add(memory, "b");
    assert.deepEqual(ids(history.since(sinceMs)), ["b"]);
    assert.deepEqual(ids(history.since(sinceMs + 1)), []);
  });

  it("drops the oldest events", () => {
    const { memory, history } = setUp();
    history.start(memory.store);
    for (let count = 0; count < keptEventsMax + 2; count += 1) add(memory, `s${count}`);
    const kept = ids(history.since(0));
    assert.equal(kept.length, keptEventsMax);
    assert.equal(kept[0], "s2");
  });

  it("contains the differences when the state was replaced by a snapshot", async () => {
    const clock = new FakeClock();
    const leader = createMemoryStore(clock);
    const follower = createMemoryStore(clock);
    const history = new EventHistory({ clock });
    history.start(follower.store);
    const abort = new AbortController();
    const watch = watchStore(follower.store, clock, abort.signal);
    const first = watch.next(); // this subscribes
    const catchUp = () => follower.store.stateMachine.restore(leader.store.stateMachine.snapshot());

    add(leader, "stays", "changes", "goes");
    leader.seed("node", aNode());
    await catchUp();
    assert.deepEqual(history.since(0), []);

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
    const told = history.since(0);
    assert.deepEqual(
      told.map(({ action, id }) => `${action} ${id}`),
      ["update changes", "create comes", "remove goes"],
    );
    assert.equal(told[0]?.attributes["replicas.new"], "7");

    abort.abort();
    const watched = [must((await first).value ?? undefined, "an event")];
    for await (const message of watch) watched.push(message);
    assert.deepEqual(watched, told);
  });

  it("is followed by new events without gaps or duplicates", async () => {
    const { clock, memory, history } = setUp();
    history.start(memory.store);
    add(memory, "a", "b");
    const abort = new AbortController();
    const watch = watchStore(memory.store, clock, abort.signal, () => history.since(0));
    const seen: string[] = [];
    for await (const { id } of watch) {
      seen.push(id);
      if (id === "a") add(memory, "c");
      if (id === "c") abort.abort();
    }
    assert.deepEqual(seen, ["a", "b", "c"]);
  });
});
