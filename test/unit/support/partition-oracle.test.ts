import assert from "node:assert/strict";
import type { Way } from "../../support/partitions/clients.ts";
import { between, describeFaults, type Fault } from "../../support/partitions/faults.ts";
import { isOwed, pathsToName } from "../../support/partitions/oracle.ts";

describe("the oracle of partial failures", () => {
  const tasks = [
    { service: "web", node: 2 },
    { service: "web", node: 3 },
    { service: "db", node: 3 },
  ];
  const path: Fault = { kind: "large data", from: 3, to: 1 };
  const crash: Fault = { kind: "database crashed", node: 3 };
  const frozen = (node: number): Fault => ({ kind: "daemon frozen", node });
  const rows: [faults: Fault[], way: Way, want: string][] = [
    [between("control", 1, [2, 3]), "name", "web,db"],
    [[frozen(3)], "name", "web,db"],
    [[frozen(1)], "name", "web,db"],
    [[frozen(1)], "VIP", "web,db"],
    [[frozen(1), path], "VIP", ""],
    [[path], "VIP", "web"],
    [[path, { kind: "host dead", node: 2 }], "VIP", ""],
    [[{ kind: "link lost", node: 1 }], "VIP", ""],
    [[crash], "VIP", "web,db"],
    [[crash, frozen(3)], "VIP", "web"],
  ];
  for (const [faults, way, want] of rows) {
    it(`owes h1 "${want}" by ${way} with ${describeFaults(faults)}`, () => {
      const owed = ["web", "db"].filter((service) =>
        isOwed({ entry: 1, way, service }, faults, tasks),
      );
      assert.equal(owed.join(), want);
    });
  }

  it("wants a path named unless one of its nodes or a manager is silent", () => {
    assert.deepEqual(pathsToName([path, crash, frozen(2)], 1), [path]);
    assert.deepEqual(pathsToName([path, frozen(2)], 3), []);
    assert.deepEqual(pathsToName([path, frozen(3)], 1), []);
  });
});
