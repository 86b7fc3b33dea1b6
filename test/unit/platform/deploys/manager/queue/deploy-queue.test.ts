import assert from "node:assert/strict";
import * as fc from "fast-check";
import { DeployQueue } from "../../../../../../src/platform/deploys/manager/queue/deploy-queue.ts";
import {
  inheritedLeaseMs,
  leaseMs,
  ticketsMax,
} from "../../../../../../src/platform/deploys/manager/queue/tickets.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

function aLeader() {
  const memory = createMemoryStore();
  memory.seed("cluster", aCluster());
  let queue = new DeployQueue(memory);
  const ask = (user: string, more: object = {}) =>
    queue.answer({
      ...{ stack: "shop", ticket: user, user, isLeaving: false, waitsForTransient: false },
      ...more,
    });
  const elect = () => {
    queue = new DeployQueue(memory);
  };
  return { memory, ask, elect };
}

const client = fc.record({
  user: fc.constantFrom("a", "b", "c", "d"),
  stack: fc.constantFrom("shop", "blog"),
});
const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("ask" as const), client }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("leave" as const), client }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("wait" as const), ms: fc.nat(20_000) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("elect" as const) }) },
);

describe("the deploy queue", () => {
  it("serves the clients that are still there in their order, also after an election", async () => {
    const property = fc.asyncProperty(
      fc.array(step, { maxLength: 60, size: "max" }),
      async (steps) => {
        const { memory, ask, elect } = aLeader();
        const leaves = new Map<string, number>();
        const now = () => memory.clock.monotonic();
        let line: { user: string; stack: string; untilMs: number; hasMet: boolean }[] = [];
        for (const next of steps) {
          if (next.kind === "wait") await memory.clock.advance(next.ms);
          else if (next.kind === "elect") {
            elect();
            // Who has been alone all along has no order to lose.
            line = line.filter(({ hasMet }) => hasMet);
            for (const entry of line) entry.untilMs = now() + inheritedLeaseMs;
          } else {
            const { user, stack } = next.client;
            // A client that returns is a new command, with a new ticket.
            const ticket = `${user}${leaves.get(user + stack) ?? 0}`;
            const { ahead } = await ask(user, { stack, ticket, isLeaving: next.kind === "leave" });
            if (next.kind === "leave")
              leaves.set(user + stack, (leaves.get(user + stack) ?? 0) + 1);
            const own = line.find((entry) => entry.user === user && entry.stack === stack);
            line = line.filter((entry) =>
              entry === own ? next.kind === "ask" : entry.untilMs > now(),
            );
            if (next.kind === "leave") continue;
            if (own) own.untilMs = now() + leaseMs;
            else line.push({ user, stack, untilMs: now() + leaseMs, hasMet: false });
            const ofStack = line.filter((entry) => entry.stack === stack);
            for (const entry of ofStack) entry.hasMet ||= ofStack.length > 1;
            const users = ofStack.map((entry) => entry.user);
            assert.deepEqual(ahead, users.slice(0, users.indexOf(user)));
          }
        }
      },
    );
    await fc.assert(property, { numRuns: 200 });
  });

  it("writes nothing for a deploy that meets no other, and leaves nothing behind", async () => {
    const { memory, ask } = aLeader();
    const { index } = memory.store.view();
    await ask("a");
    assert.equal(memory.store.view().index, index);
    await ask("b");
    for (const user of ["a", "b"]) await ask(user, { isLeaving: true });
    assert.ok(!memory.store.view().cluster()?.deployTickets);
  });

  it("names a release in progress, and a transient one only on request", async () => {
    const { memory, ask, elect } = aLeader();
    const release = { state: "RELEASE_DEPLOYING", number: 4, origin: { user: "ann" } } as const;
    memory.seed("release", completeObject("release", { ...release, id: "shop/4", stack: "shop" }));
    const transient = { ...release, id: "blog/4", stack: "blog", isTransient: true };
    memory.seed("release", completeObject("release", transient));
    assert.partialDeepStrictEqual(await ask("a"), { release: 4, releaseUser: "ann" });
    assert.equal((await ask("", { stack: "blog" })).release, 0);
    assert.equal((await ask("", { stack: "blog", waitsForTransient: true })).release, 4);
    elect();
    assert.deepEqual((await ask("b")).ahead, ["a"]);
  });

  it("gives no place to a renewal that arrives after the ticket was given up", async () => {
    const { ask } = aLeader();
    for (const isLeaving of [false, true, false]) await ask("a", { isLeaving });
    assert.deepEqual((await ask("b")).ahead, []);
  });

  it("refuses a ticket too many, and keeps the others", async () => {
    const { ask } = aLeader();
    for (let count = 0; count < ticketsMax.ofStack; count += 1) await ask(`u${count}`);
    await assert.rejects(ask("late"), /too many deploys are waiting/);
    assert.deepEqual((await ask("u1")).ahead, ["u0"]);
  });
});
