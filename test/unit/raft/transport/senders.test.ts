import { strict as assert } from "node:assert";
import * as fc from "fast-check";
import { isClusterError } from "../../../../src/base/errors.ts";
import type { MessageType } from "../../../../src/raft/core/types.ts";
import type { RaftMember } from "../../../../src/raft/storage/snapshot-store.ts";
import { Senders } from "../../../../src/raft/transport/senders.ts";

const member = (raftId: number, nodeId: string) => ({ raftId, nodeId, address: "" });

describe("the check of a message's sender", () => {
  // Member 3 was node c, which was removed. Node b was member 2 and rejoined as member 5.
  const senders = new Senders();
  senders.setMembers([member(1, "a"), member(2, "b"), member(3, "c")]);
  senders.setMembers([member(1, "a"), member(4, "d"), member(5, "b")]);

  const table: { name: string; nodeId: string; from: number; type: MessageType; want?: RegExp }[] =
    [
      { name: "a member", nodeId: "a", from: 1, type: "MsgVote" },
      { name: "a member that rejoined", nodeId: "b", from: 5, type: "MsgVote" },
      {
        name: "a member that uses another member's raft id",
        nodeId: "a",
        from: 4,
        type: "MsgApp",
        want: /raft member 4 is node d, but the message was sent by node a/,
      },
      {
        name: "an unknown node that uses a member's raft id",
        nodeId: "x",
        from: 1,
        type: "MsgApp",
        want: /is node a, but the message was sent by node x/,
      },
      {
        name: "a removed member",
        nodeId: "c",
        from: 3,
        type: "MsgApp",
        want: /raft member 3 \(node c\) was removed/,
      },
      {
        name: "a member that uses its old raft id",
        nodeId: "b",
        from: 2,
        type: "MsgHeartbeat",
        want: /raft member 2 \(node b\) was removed/,
      },
      {
        name: "a read request of an unknown node",
        nodeId: "x",
        from: 9,
        type: "MsgReadIndex",
        want: /raft member 9 \(node x\) is not known/,
      },
      {
        name: "a leadership transfer of an unknown node",
        nodeId: "x",
        from: 9,
        type: "MsgTimeoutNow",
        want: /is not known/,
      },
      {
        name: "a vote of an unknown node",
        nodeId: "x",
        from: 9,
        type: "MsgVoteResp",
        want: /is not known/,
      },
      {
        name: "an append response of an unknown node",
        nodeId: "x",
        from: 9,
        type: "MsgAppResp",
        want: /is not known/,
      },
      {
        name: "a leader that this member does not know yet",
        nodeId: "x",
        from: 9,
        type: "MsgApp",
      },
      {
        name: "a candidate that this member does not know yet",
        nodeId: "x",
        from: 9,
        type: "MsgVote",
      },
      {
        name: "a pre-candidate that this member does not know yet",
        nodeId: "x",
        from: 9,
        type: "MsgPreVote",
      },
      { name: "a removed node under a new raft id", nodeId: "c", from: 6, type: "MsgApp" },
      { name: "a member under a newer raft id", nodeId: "a", from: 7, type: "MsgVote" },
      {
        name: "the snapshot of a leader that this member does not know yet",
        nodeId: "x",
        from: 9,
        type: "MsgSnap",
      },
    ];
  for (const { name, nodeId, from, type, want } of table) {
    it(`${want === undefined ? "accepts" : "rejects"} ${name}`, () => {
      const check = (): void => senders.check(nodeId, { from, type });
      if (want === undefined) check();
      else assert.throws(check, (error) => isRefusal(error, want));
    });
  }

  it("rejects removed members after a restart, but accepts new leaders", () => {
    const restarted = new Senders((raftId) => raftId === 3);
    restarted.setMembers([member(1, "a"), member(5, "b")]);
    assert.throws(
      () => restarted.check("c", { from: 3, type: "MsgApp" }),
      (error) => isRefusal(error, /raft member 3 \(node c\) was removed/),
    );
    restarted.check("x", { from: 9, type: "MsgApp" });
  });

  // Each member knows only a part of the changes. Every current member must still be able to lead the others.
  it("accepts every member as a leader, and rejects those whose removal is known", async () => {
    const change = fc.record({ node: fc.integer({ min: 0, max: 5 }), isIn: fc.boolean() });
    const names = ["a", "b", "c", "d", "e", "f"];
    const runs = fc.property(
      fc.array(change, { maxLength: 40 }),
      fc.nat(40),
      fc.nat(40),
      fc.boolean(),
      (changes, seenBy, restartAt, isRestarted) => {
        const history = configurations(changes.map(({ node, isIn }) => [names[node] ?? "a", isIn]));
        const newest = history.at(-1) ?? [];
        const seen = history.slice(0, 1 + Math.min(seenBy, history.length - 1));
        const gone = removedIn(seen);
        const hearer = new Senders((raftId) => isRestarted && gone.has(raftId));
        const own = isRestarted ? seen.slice(Math.min(restartAt, seen.length - 1)) : seen;
        for (const members of own) hearer.setMembers(members);
        for (const { raftId, nodeId } of newest) {
          for (const type of [
            "MsgApp",
            "MsgHeartbeat",
            "MsgSnap",
            "MsgPreVote",
            "MsgVote",
          ] as const) {
            hearer.check(nodeId, { from: raftId, type });
          }
        }
        for (const [raftId, nodeId] of gone) {
          assert.throws(
            () => hearer.check(nodeId, { from: raftId, type: "MsgApp" }),
            /was removed/,
          );
        }
        for (const { raftId, nodeId } of seen.at(-1) ?? []) {
          const other = nodeId === "a" ? "b" : "a";
          assert.throws(
            () => hearer.check(other, { from: raftId, type: "MsgVote" }),
            /the message was sent by node/,
          );
        }
      },
    );
    await fc.assert(runs, { numRuns: 300 });
  });
});

/** Returns the members after each change. A node that rejoins gets a new raft id. */
function configurations(changes: readonly (readonly [string, boolean])[]): RaftMember[][] {
  let members = [member(1, "a")];
  let lastId = 1;
  const history = [members];
  for (const [nodeId, isIn] of changes) {
    const isThere = members.some((other) => other.nodeId === nodeId);
    if (isThere === isIn || (!isIn && members.length === 1)) continue;
    lastId += 1;
    members = isIn
      ? [...members, member(lastId, nodeId)]
      : members.filter((other) => other.nodeId !== nodeId);
    history.push(members);
  }
  return history;
}

function removedIn(history: readonly (readonly RaftMember[])[]): Map<number, string> {
  const all = new Map(history.flat().map(({ raftId, nodeId }) => [raftId, nodeId]));
  for (const { raftId } of history.at(-1) ?? []) all.delete(raftId);
  return all;
}

function isRefusal(error: unknown, text: RegExp): boolean {
  assert.ok(isClusterError(error, "PERMISSION_DENIED"));
  assert.match(error.message, text);
  // A manager stops only for the daemon's own rejection (see peer.ts).
  assert.equal(error.details["refused"], undefined);
  return true;
}
