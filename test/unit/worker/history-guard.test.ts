import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { NodeHistory } from "../../../src/gen/skep/NodeHistory.ts";
import { olderStateError } from "../../../src/model/node-history.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { applyAssignments, emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import { HistoryGuard } from "../../../src/worker/agent/history-guard.ts";
import { aNode } from "../../support/fakes/builders.ts";

type Changes = NonNullable<AssignmentsMessageInput["changes"]>;

const codec = messageCodec<AssignmentsMessageInput, AssignmentsMessage>("AssignmentsMessage");
const messageOf = (changes: Changes, fields: AssignmentsMessageInput = {}) =>
  codec.decode(codec.encode({ type: "INCREMENTAL", resultsIn: "1", changes, ...fields }));
const task = (id: string, desiredState: "RUNNING" | "SHUTDOWN" = "RUNNING") => ({
  assignment: { task: { id, desiredState } },
});
const order = { assignment: { volume: { id: "v" } } };
const removal = (id: string) => ({ ...task(id), action: "ASSIGNMENT_REMOVE" as const });
const complete = { type: "COMPLETE_SET" } as const;

/** A node at checkpoint 7 with a running task "a", a stopped one "b" and a volume. */
function opened(history: NodeHistory | null = { checkpoint: 7, state: "HISTORY_SHARED" }) {
  const steps: string[] = [];
  const { set } = applyAssignments(
    emptyAssignmentSet,
    messageOf([task("a"), task("b", "SHUTDOWN"), order]),
  );
  const guard = new HistoryGuard({
    checkpoint: 7,
    assigned: () => set,
    save: (checkpoint) => steps.push(`save ${checkpoint}`),
    removeKeepingData: async (ids) => void steps.push(`keep ${ids}`),
  });
  guard.onOpened({ node: aNode({ history }) });
  const admit = (message: AssignmentsMessage) =>
    guard.admit(message, async () => {
      steps.push("request");
      return { checkpoint: guard.checkpoint + 1, covers: 2 };
    });
  return { guard, steps, admit };
}

describe("HistoryGuard", () => {
  const cases: Record<string, [AssignmentsMessage, needsCheckpoint: boolean]> = {
    "a new task": [messageOf([task("c")]), true],
    "a stop": [messageOf([task("a", "SHUTDOWN")]), true],
    "the removal of a running task": [messageOf([removal("a")]), true],
    "a complete set without a running task": [messageOf([order], complete), true],
    "a changed order": [
      messageOf([{ assignment: { volume: { id: "v", discardCopyIds: ["c"] } } }]),
      true,
    ],
    "the removal of a stopped task": [messageOf([removal("b")]), false],
    "the same work again": [messageOf([task("a"), order], complete), false],
    "another node's endpoint": [messageOf([{ assignment: { endpoint: { id: "e" } } }]), false],
  };
  for (const [name, [message, needsCheckpoint]] of Object.entries(cases)) {
    it(`takes ${needsCheckpoint ? "a" : "no"} checkpoint before ${name}`, async () => {
      const { steps, admit } = opened();
      await admit(message);
      assert.deepEqual(steps, needsCheckpoint ? ["request", "save 8"] : []);
    });
  }

  it("takes one checkpoint for all messages that were sent before it", async () => {
    const { guard, admit } = opened();
    for (const resultsIn of ["1", "2", "3"]) await admit(messageOf([task("c")], { resultsIn }));
    assert.equal(guard.checkpoint, 9);
  });

  it("keeps the data of the tasks that an accepted state lacks, before it uses the acceptance up", async () => {
    const { steps, admit } = opened({ checkpoint: 7, state: "HISTORY_ACCEPTED" });
    await admit(messageOf([task("b")], complete));
    await admit(messageOf([removal("b")], { resultsIn: "3" }));
    assert.deepEqual(steps, ["keep a", "request", "save 8"]);
  });

  it("forgets its checkpoint under a leader that keeps none", async () => {
    const { steps, admit } = opened(null);
    await admit(messageOf([task("c")]));
    assert.deepEqual(steps, ["save 0"]);
  });

  it("has a conflict from the refusal until the next session", () => {
    const { guard } = opened();
    guard.onFailed("a:1", olderStateError("older"));
    guard.onFailed("b:1", new ClusterError("UNAVAILABLE", "down"));
    assert.deepEqual(guard.conflict, { text: "older", addresses: ["a:1"] });
    guard.onOpened({ node: null });
    assert.equal(guard.conflict, undefined);
  });
});
