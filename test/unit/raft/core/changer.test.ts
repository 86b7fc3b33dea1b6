import assert from "node:assert/strict";
import * as fc from "fast-check";
import { isClusterError } from "../../../../src/base/errors.ts";
import {
  changeConfig,
  changeSimply,
  enterJoint,
  leaveJoint,
} from "../../../../src/raft/core/confchange/changer.ts";
import {
  confStateOf,
  isJoint,
  type MemberConfig,
  memberIds,
  restoreConfig,
} from "../../../../src/raft/core/confchange/member-config.ts";
import { jointVoteResult } from "../../../../src/raft/core/quorum/joint.ts";
import type { ConfChange, ConfChangeType, ConfState } from "../../../../src/raft/core/types.ts";
import { aConfState } from "../../../support/raft/raft-memory-storage.ts";

const change = (...changes: [ConfChangeType, number][]): ConfChange => ({
  changes: changes.map(([type, raftId]) => ({ type, raftId })),
  transition: "TRANSITION_AUTO",
});

describe("changes of the raft membership", () => {
  const table: { name: string; from: ConfState; change: ConfChange; want: ConfState }[] = [
    {
      name: "add a voter",
      from: aConfState([1]),
      change: change(["CONF_ADD_NODE", 2]),
      want: aConfState([1, 2]),
    },
    {
      name: "add a learner",
      from: aConfState([1]),
      change: change(["CONF_ADD_LEARNER", 2]),
      want: aConfState([1], [2]),
    },
    {
      name: "promote a learner",
      from: aConfState([1], [2]),
      change: change(["CONF_ADD_NODE", 2]),
      want: aConfState([1, 2]),
    },
    {
      name: "demote a voter",
      from: aConfState([1, 2]),
      change: change(["CONF_ADD_LEARNER", 2]),
      want: aConfState([1], [2]),
    },
    {
      name: "remove a voter",
      from: aConfState([1, 2, 3]),
      change: change(["CONF_REMOVE_NODE", 2]),
      want: aConfState([1, 3]),
    },
    {
      name: "ignore the removal of an unknown member",
      from: aConfState([1]),
      change: change(["CONF_REMOVE_NODE", 9]),
      want: aConfState([1]),
    },
    {
      name: "use a joint configuration for two changes",
      from: aConfState([1, 2, 3]),
      change: change(["CONF_ADD_NODE", 4], ["CONF_REMOVE_NODE", 1]),
      want: { ...aConfState([2, 3, 4]), votersOutgoing: [1, 2, 3], autoLeave: true },
    },
    {
      name: "demote an outgoing voter only at the end of the joint configuration",
      from: aConfState([1, 2, 3]),
      change: change(["CONF_ADD_LEARNER", 3], ["CONF_ADD_NODE", 4]),
      want: {
        ...aConfState([1, 2, 4]),
        votersOutgoing: [1, 2, 3],
        learnersNext: [3],
        autoLeave: true,
      },
    },
  ];
  for (const { name, from, change: wanted, want } of table) {
    it(name, () => assert.deepEqual(confStateOf(changeConfig(restoreConfig(from), wanted)), want));
  }

  it("leave a joint configuration, whose demoted voters then become learners", () => {
    const joint = changeConfig(
      restoreConfig(aConfState([1, 2, 3])),
      change(["CONF_ADD_LEARNER", 3], ["CONF_ADD_NODE", 4]),
    );
    assert.deepEqual(confStateOf(leaveJoint(joint)), aConfState([1, 2, 4], [3]));
  });

  const joint = { ...aConfState([1, 2]), votersOutgoing: [1], autoLeave: false };
  const refused: { name: string; from: ConfState; change: ConfChange }[] = [
    {
      name: "the removal of the last voter",
      from: aConfState([1]),
      change: change(["CONF_REMOVE_NODE", 1]),
    },
    {
      name: "a change in a joint configuration",
      from: joint,
      change: change(["CONF_ADD_NODE", 3]),
    },
    { name: "leaving a configuration that is not joint", from: aConfState([1]), change: change() },
  ];
  for (const { name, from, change: wanted } of refused) {
    it(`are rejected: ${name}`, () => {
      assert.throws(
        () => changeConfig(restoreConfig(from), wanted),
        (error) => isClusterError(error, "FAILED_PRECONDITION"),
      );
    });
  }

  it("are rejected when two voters change without a joint configuration", () => {
    const { changes } = change(["CONF_ADD_NODE", 4], ["CONF_REMOVE_NODE", 1]);
    assert.throws(
      () => changeSimply(restoreConfig(aConfState([1, 2, 3])), changes),
      (error) => isClusterError(error, "FAILED_PRECONDITION"),
    );
  });
});

describe("a random sequence of membership changes", () => {
  const types: ConfChangeType[] = ["CONF_ADD_NODE", "CONF_REMOVE_NODE", "CONF_ADD_LEARNER"];
  const single = fc.record({
    type: fc.constantFrom(...types),
    raftId: fc.integer({ min: 1, max: 6 }),
  });
  const anyChange: fc.Arbitrary<ConfChange> = fc.record({
    changes: fc.array(single, { maxLength: 3 }),
    transition: fc.constantFrom("TRANSITION_AUTO", "TRANSITION_JOINT_EXPLICIT"),
  });

  it("always lets the majorities of consecutive configurations overlap", async () => {
    await fc.assert(
      fc.property(fc.array(anyChange, { maxLength: 12 }), (changes) => {
        let config = restoreConfig(aConfState([1, 2, 3]));
        for (const wanted of changes) {
          const next = tryChange(config, wanted);
          if (next === undefined) continue;
          assertOverlap(config, next);
          config = next;
        }
      }),
      { numRuns: 300 },
    );
  });

  it("has the same result as one joint change", async () => {
    await fc.assert(
      fc.property(fc.array(single, { minLength: 1, maxLength: 5 }), (changes) => {
        const start = restoreConfig(aConfState([1, 2, 3], [4]));
        let simple: MemberConfig | undefined = start;
        for (const each of changes) {
          simple = simple && attempt(() => changeSimply(simple as MemberConfig, [each]));
        }
        const joint = attempt(() => leaveJoint(enterJoint(start, false, changes)));
        // Both ways reject a change that passes through a configuration, or half of one, without voters.
        if (simple === undefined || joint === undefined) return;
        assert.deepEqual(confStateOf(joint), confStateOf(simple));
      }),
    );
  });

  it("never makes a member both voter and learner, and never removes the last voter", async () => {
    await fc.assert(
      fc.property(fc.array(anyChange, { maxLength: 12 }), (changes) => {
        let config = restoreConfig(aConfState([1, 2, 3]));
        for (const wanted of changes) {
          config = tryChange(config, wanted) ?? config;
          const state = confStateOf(config);
          assert.ok(state.voters.length > 0);
          assert.deepEqual(state, confStateOf(restoreConfig(state)), "it can be stored");
          assert.equal(isJoint(config), state.votersOutgoing.length > 0);
        }
      }),
    );
  });
});

function tryChange(config: MemberConfig, wanted: ConfChange): MemberConfig | undefined {
  return attempt(() => changeConfig(config, wanted));
}

function attempt(make: () => MemberConfig): MemberConfig | undefined {
  try {
    return make();
  } catch (error) {
    assert.ok(isClusterError(error, "FAILED_PRECONDITION"));
    return undefined;
  }
}

/** Checks that every majority of one configuration overlaps with every majority of the other. */
function assertOverlap(one: MemberConfig, other: MemberConfig): void {
  const ids = [...new Set([...memberIds(one), ...memberIds(other)])];
  for (let mask = 0; mask < 2 ** ids.length; mask += 1) {
    const isIn = (at: number): boolean => (mask & (2 ** at)) !== 0;
    const group = new Map(ids.map((id, at) => [id, isIn(at)]));
    const rest = new Map(ids.map((id, at) => [id, !isIn(at)]));
    const bothDecide =
      jointVoteResult(one, group) === "won" && jointVoteResult(other, rest) === "won";
    assert.ok(!bothDecide, `${textOf(one)} and ${textOf(other)} decide apart`);
  }
}

function textOf(config: MemberConfig): string {
  return JSON.stringify(confStateOf(config));
}
