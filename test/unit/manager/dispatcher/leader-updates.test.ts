import assert from "node:assert/strict";
import { LeaderUpdates } from "../../../../src/manager/dispatcher/leader-updates.ts";

describe("LeaderUpdates", () => {
  it("tells each node's latest watch of later leaders, until that ends", async () => {
    const updates = new LeaderUpdates();
    const heard: string[] = [];
    const watch = (nodeId: string, name: string) => {
      const call = new AbortController();
      const tell = (address: string) => heard.push(`${name} ${address}`);
      return { call, done: updates.watch(nodeId, tell, call.signal) };
    };
    updates.announce("a");
    const [replaced, latest, other] = [
      watch("1", "replaced"),
      watch("1", "latest"),
      watch("2", "other"),
    ];
    await replaced.done;
    replaced.call.abort();
    updates.announce("b");
    other.call.abort();
    await other.done;
    updates.announce("c");
    updates.stop();
    await Promise.all([latest.done, watch("3", "late").done]);
    updates.announce("d");
    assert.deepEqual(heard, ["latest b", "other b", "latest c"]);
  });
});
