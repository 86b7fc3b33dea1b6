import assert from "node:assert/strict";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import { StateDir } from "../../../src/daemon/state/state-dir.ts";
import { tempFolder } from "../../support/folders.ts";

const state: MemberState = {
  formatVersion: 1,
  nodeId: "node1",
  clusterId: "cluster1",
  listenAddress: "0.0.0.0:2377",
  advertiseAddress: "10.0.0.1:2377",
  dataPathAddress: "10.0.0.1",
  raftId: 0,
  managers: [],
};

describe("the member file", () => {
  let dir: StateDir;

  beforeEach(async () => {
    dir = new StateDir(tempFolder("state"));
    await dir.prepare();
  });

  it("holds the last change, also when two are written at the same time", async () => {
    for (let raftId = 1; raftId <= 50; raftId += 1) {
      await Promise.all([dir.writeMember(state), dir.writeMember({ ...state, raftId })]);
      assert.equal((await dir.readMember())?.raftId, raftId);
    }
  });

  it("is deleted when the node leaves, also during a change", async () => {
    await Promise.all([dir.writeMember(state), dir.clearMember()]);
    assert.equal(await dir.readMember(), undefined);
  });
});
