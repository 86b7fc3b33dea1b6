import assert from "node:assert/strict";
import { SlowGroup, type SlowPart } from "../support/raft/slow-group.ts";
import { seededRandom } from "../support/seeded-random.ts";

interface Overload {
  readonly part: SlowPart;
  readonly of: "all" | "the leader" | "both followers";
  readonly upToMs: number;
  readonly cause: string;
}

const overloads: readonly Overload[] = [
  { part: "process", of: "all", upToMs: 3_000, cause: "starved" },
  { part: "process", of: "all", upToMs: 8_000, cause: "starved" },
  { part: "process", of: "the leader", upToMs: 4_000, cause: "starved" },
  { part: "process", of: "both followers", upToMs: 8_000, cause: "starved" },
  { part: "disk", of: "all", upToMs: 6_000, cause: "disk" },
  { part: "link", of: "all", upToMs: 3_000, cause: "link" },
];

describe("Raft under overload", function () {
  this.timeout(0); // Simulated time limits a run.
  let group: SlowGroup;
  const statuses = () => group.up().map(({ node }) => node.status());
  const assertCalm = (): void => {
    for (const { patience, lostTerms } of statuses())
      assert.deepEqual([patience, lostTerms], [1, []]);
  };

  beforeEach(async () => {
    group = await SlowGroup.create();
  });

  /** Holds members up about every ten seconds, under writes. Returns the number of new terms. */
  async function strain({ part, of, upToMs }: Overload, minutes: number): Promise<number> {
    const random = seededRandom(upToMs + minutes);
    const before = group.term;
    const acknowledged: string[] = [];
    for (let second = 0; second < minutes * 60; second += 1) {
      const leader = group.leader();
      const text = `${group.clock.now()}`;
      leader?.node.propose(Buffer.from(text)).then(
        () => acknowledged.push(text),
        () => {},
      );
      for (const member of group.up()) {
        const isTarget = (member === leader) === (of === "the leader") && second % 10 === 0;
        if (of === "all" ? random.float() < 0.1 : isTarget)
          group.hold(member.raftId, part, random.float() * upToMs);
      }
      await group.clock.run(1_000);
    }
    await group.clock.run(upToMs + 3_000);
    const items = await group.converged();
    assert.ok(acknowledged.length > 0 && acknowledged.every((text) => items.includes(text)));
    return group.term - before;
  }

  /** The simulated time from the end of the leader until another member leads. */
  async function failoverMs(how: "kill" | "crash"): Promise<number> {
    const { raftId } = group.mustLead();
    const startMs = group.clock.now();
    await group[how](raftId);
    await group.until(() => group.leader() !== undefined);
    const passedMs = group.clock.now() - startMs;
    await group.start(raftId);
    await group.clock.run(2_000);
    return passedMs;
  }

  for (const overload of overloads) {
    const { part, of, upToMs, cause } = overload;
    it(`calms down when the ${part} of ${of} stalls for up to ${upToMs} ms`, async () => {
      const terms = [await strain(overload, 3), await strain(overload, 5)] as const;
      assert.ok(terms[0] <= 5 && terms[1] <= 1, `new terms: ${terms.join(", then ")}`);
      for (const lost of statuses().flatMap(({ lostTerms }) => lostTerms))
        assert.equal(lost.cause, cause);
      assert.ok((await failoverMs("kill")) <= 200);
    });
  }

  for (const [part, cause] of [
    ["process", "starved"],
    ["disk", "disk"],
    ["link", "link"],
  ] as const) {
    it(`tells all members whose ${part} has cost a term, and forgets it after calm`, async () => {
      const want: unknown[] = [];
      for (let turn = 0; turn < 3; turn += 1) {
        const { raftId, node } = group.mustLead();
        want.push([group.term, raftId, cause]);
        group.hold(raftId, part, 4_000);
        node.propose(Buffer.from("a")).catch(() => {});
        await group.clock.run(10_000);
      }
      await failoverMs("kill");
      for (const { lostTerms, patience } of statuses()) {
        assert.deepEqual(
          lostTerms.map((lost) => [lost.term, lost.raftId, lost.cause]),
          want,
        );
        assert.ok(patience > 4);
      }
      await group.clock.run(600_000);
      assertCalm();
    });
  }

  it("elects a leader that serves reads, although a round trip takes longer than an election timeout", async () => {
    group.latencyMs = 1_200;
    await group.crash(1);
    await group.until(() => group.leader()?.node.status().isLeader === true);
    assert.ok((await group.settled(group.mustLead().node.readIndex())) > 0);
  });

  it("has no patience across broken connections", async () => {
    await strain({ part: "process", of: "all", upToMs: 8_000, cause: "starved" }, 2);
    assert.ok(statuses().every(({ patience }) => patience > 5));
    const { raftId, node } = group.mustLead();
    group.network.setIsolated(raftId, true);
    await group.clock.run(2_100);
    assert.notEqual(node.status().role, "leader");
    assert.notEqual(group.mustLead().raftId, raftId);
  });

  it("takes neither crashes nor transfers for overload", async () => {
    for (let turn = 0; turn < 8; turn += 1) {
      assert.ok((await failoverMs("kill")) <= 200);
      assert.ok((await failoverMs("crash")) <= 2_100);
      await group.settled(group.mustLead().node.transferLeadership());
      const followers = group.up().filter((member) => member !== group.leader());
      for (const { raftId } of followers) await group.kill(raftId);
      await group.until(() => group.leader() === undefined);
      for (const { raftId } of followers) await group.start(raftId);
      await group.clock.run(5_000);
    }
    assertCalm();
  });
});
