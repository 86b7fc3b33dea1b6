import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { MemberRecord } from "../../../src/daemon/cluster/member-record.ts";
import { NodeRefusal } from "../../../src/daemon/cluster/node-refusal.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import { refusalIn } from "../../../src/worker/agent/refusal.ts";

function aNode(stored: Partial<MemberState> = {}) {
  const [log, nothing] = [silentLogger, async () => {}];
  const record = new MemberRecord({ nodeId: "n1", ...stored } as MemberState, {
    stateDir: { writeMember: nothing },
    log,
  });
  let stops = 0;
  const stopServing = async () => void ++stops;
  const node = new NodeRefusal({ record, suspendManager: nothing, stopServing, log });
  return { node, record, outcome: () => [stops, record.state.isRemoved === true] };
}

describe("a node whose session is refused", () => {
  const text = "node n1 was removed from the cluster";
  const denied = (details: Record<string, string>) =>
    new ClusterError("PERMISSION_DENIED", text, { details });
  const refused = denied({ refused: "node" });
  const removed = denied({ refused: "node", removed: "yes" });
  const cases: [name: string, errors: Error[], stops: number, remembers: boolean][] = [
    ["stops once after its removal", [removed, removed], 1, true],
    ["serves on when it is left behind", [refused], 0, false],
    ["stops when it is left behind and then removed", [refused, removed], 1, true],
    ["serves on when a restored manager does not know it", [denied({})], 0, false],
    [
      "serves on with an expired certificate",
      [new ClusterError("UNAUTHENTICATED", text, refused)],
      0,
      false,
    ],
    ["stops as a copy", [denied({ refused: "node", final: "yes" })], 1, false],
  ];
  for (const [name, errors, ...want] of cases) {
    it(name, () => {
      const { node, outcome } = aNode();
      for (const refusal of errors.flatMap((error) => refusalIn(error) ?? []))
        node.onRefused(refusal);
      assert.deepEqual(outcome(), want);
    });
  }

  it("stores that it is a copy, even if the leader does not name the other machine", () => {
    for (const named of [{ original: "10.0.0.1" }, {}]) {
      const { node, record } = aNode();
      node.onRefused(
        must(refusalIn(denied({ refused: "node", final: "yes", ...named })), "a refusal"),
      );
      assert.equal(record.state.copyOf, named.original ?? "");
    }
  });

  it("stays out of service after a restart, until a restored cluster accepts it", () => {
    const { node, outcome } = aNode({ isRemoved: true });
    node.resume();
    assert.deepEqual(outcome(), [1, true]);
    node.onAccepted("worker");
    assert.deepEqual([node.text, outcome()], ["", [1, false]]);
  });
});
