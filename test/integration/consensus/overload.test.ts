import assert from "node:assert/strict";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import { until } from "../../support/until.ts";

describe("managers that are starved", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 3 });
  });

  after(() => cluster?.destroy());

  /** Pauses the leader for longer than the usual election timeout. Returns whether it was replaced. */
  async function starveLeader(untilReplaced: boolean): Promise<boolean> {
    const leader = await cluster.leader();
    const other = cluster.otherManager(leader);
    leader.signal("SIGSTOP");
    try {
      await pause(2_500);
      const answers = async () => (await other.api("GET", "/nodes")).status === 200;
      if (untilReplaced) await until("another leader answers", 40_000, answers);
    } finally {
      leader.signal("SIGCONT");
    }
    await pause(2_500);
    return (await cluster.leader()) !== leader;
  }

  it("report their elections, and then keep a slow leader, but not a dead one", async () => {
    for (let turn = 0; turn < 3; turn += 1) assert.ok(await starveLeader(true));
    const report = /3 recent elections .* starved of CPU or paused on /s;
    const leader = await cluster.leader();
    const other = cluster.otherManager(leader);
    const isReported = async () => report.test((await other.skep("status")).stdout);
    await until("the status names the cause", 30_000, isReported);
    for (let turn = 0; turn < 2; turn += 1) assert.equal(await starveLeader(false), false);
    await leader.host.partition();
    await until("the next leader reports the same", 30_000, isReported);
  });
});
