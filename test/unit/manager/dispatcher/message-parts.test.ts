import assert from "node:assert/strict";
import type { AssignmentChangeInput } from "../../../../src/gen/skep/AssignmentChange.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../../../../src/gen/skep/AssignmentsMessage.ts";
import { splitAssignmentsMessage } from "../../../../src/manager/dispatcher/message-parts.ts";
import { messageCodec } from "../../../../src/rpc/load-proto.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "../../../../src/worker/agent/assignment-set.ts";

const codec = messageCodec<AssignmentsMessageInput, AssignmentsMessage>("AssignmentsMessage");
const mebibyte = 1024 * 1024;

/** Configs of the maximum size. They share their bytes because only sent messages are encoded. */
const data = Buffer.alloc(1000 * 1024, 7);

function configs(count: number): AssignmentChangeInput[] {
  return Array.from({ length: count }, (_, at) => ({
    assignment: { config: { id: `c${at}`, spec: { data } } },
  }));
}

const tasks = ["t1", "t2"].map((id) => ({ assignment: { task: { id } } }));

function message(
  type: AssignmentsMessage["type"],
  changes: AssignmentChangeInput[],
): AssignmentsMessage {
  const appliesTo = type === "INCREMENTAL" ? "4" : "";
  const complete = changes.flatMap((change) => {
    const { config } = change.assignment ?? {};
    const brief = config ? { assignment: { config: { ...config, spec: {} } } } : change;
    return codec.decode(codec.encode({ changes: [brief] })).changes.map((decoded) => {
      const spec = decoded.assignment?.config?.spec;
      if (spec) spec.data = data;
      return decoded;
    });
  });
  return { type, appliesTo, resultsIn: "5", changes: complete, more: false };
}

function applied(before: AssignmentSet, parts: readonly AssignmentsMessage[]): AssignmentSet[] {
  const sets: AssignmentSet[] = [];
  for (const part of parts) {
    sets.push(applyAssignments(sets.at(-1) ?? before, part).set);
  }
  return sets;
}

describe("an assignments message", () => {
  it("is not split when it is small", () => {
    const small = message("COMPLETE_SET", [...configs(2), ...tasks]);
    assert.deepEqual(splitAssignmentsMessage(small), [small]);
  });

  for (const type of ["COMPLETE_SET", "INCREMENTAL"] as const) {
    it(`is split without losing anything (${type})`, () => {
      const whole = message(type, [...configs(70), ...tasks]);
      const parts = splitAssignmentsMessage(whole);
      assert.ok(parts.length > 1);
      for (const part of parts) assert.ok(codec.encode(part).length < 5 * mebibyte);

      assert.deepEqual([parts[0]?.type, parts[0]?.appliesTo], [type, whole.appliesTo]);
      for (const [at, part] of parts.slice(1).entries()) {
        assert.deepEqual([part.type, part.appliesTo], ["INCREMENTAL", parts[at]?.resultsIn]);
      }
      assert.equal(parts.at(-1)?.resultsIn, "5");
      const more = parts.map((part) => part.more);
      assert.deepEqual(more, [...parts.slice(1).map(() => true), false]);
      const acknowledged = parts.filter(({ resultsIn }) => Number.isInteger(Number(resultsIn)));
      assert.equal(acknowledged.length, 1, "an acknowledged part is not taken for the whole");

      const last = applied(emptyAssignmentSet, parts).at(-1);
      assert.deepEqual([last?.config.size, last?.task.size], [70, 2]);
    });
  }

  it("has its size estimated for all kinds of assignments", () => {
    const text = "ü".repeat(mebibyte);
    const large = (id: string): AssignmentChangeInput => ({
      assignment: { task: { id, spec: { container: { env: [text] } } } },
    });
    const parts = splitAssignmentsMessage(
      message("INCREMENTAL", [large("a"), large("b"), large("c")]),
    );
    assert.deepEqual(
      parts.map(({ changes }) => changes.length),
      [1, 1, 1],
    );
    const endpoint = {
      id: `${"n".repeat(25)}/${"t".repeat(25)}`,
      networkId: "n".repeat(25),
      taskId: "t".repeat(25),
      taskName: `service.10000.${"t".repeat(25)}`,
      address: "10.0.200.200/16",
      dataPathAddress: "192.168.200.200",
      aliases: ["one", "two"],
    };
    const one = message("COMPLETE_SET", [{ assignment: { endpoint } }]);
    const many = { ...one, changes: Array.from({ length: 20_000 }, () => one.changes).flat() };
    for (const part of splitAssignmentsMessage(many)) {
      assert.ok(codec.encode(part).length < 5 * mebibyte);
    }
  });
});
