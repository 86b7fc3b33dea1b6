import assert from "node:assert/strict";
import { silentLogger } from "../../../../../src/base/log.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { LeaseServer } from "../../../../../src/platform/backups/manager/auto-restore/lease-server.ts";
import { RepositoryLoop } from "../../../../../src/platform/backups/manager/repository/repository-loop.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { inOrder, type Steps, success } from "../../../../support/fakes/faults.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { aHolder, aVolume } from "../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";
import { partOf } from "../../../../support/tables.ts";

inOrder("the renewal of a lease", ["confirm the leadership", "write", success], (steps) => {
  const { store, seed, proposer, clock } = createMemoryStore();
  seed("cluster", aCluster());
  seed("node", aHolder(1));
  // The renewal ends the outage, on which an automatic restore could otherwise start.
  seed("volume", aVolume({ outage: {} }));
  steps.patch("write", proposer, "propose");
  const server = new LeaseServer(
    partOf({
      store,
      clock,
      peers: () => [],
      leader: () => ({ admitRenewal() {} }),
      readBarrier: steps.step("confirm the leadership"),
    }),
  );
  return server.renew("node1", { sessionId: "session1", held: [] });
});

/** Runs the job that is due, and returns the status that the loop has recorded. */
async function runJob(steps: Steps, job: "backup" | "prune") {
  const { store, seed, clock } = createMemoryStore();
  const status = { backupAt: toTimestamp(clock.now()) };
  const spec = { location: "/backups", clusterInterval: { seconds: 600 } };
  seed(
    "cluster",
    aCluster({ repository: { id: "r", spec, status, requests: job === "backup" ? 1 : 0 } }),
  );
  const loop = new RepositoryLoop({
    nodeId: "node1",
    store,
    isLeader: () => true,
    restic: partOf({
      maintenance: { snapshotIds: steps.step("list", () => []) },
      backup: steps.step("upload", () => partOf({ snapshotId: "snapshot1" })),
      forget: () =>
        steps.step(steps.begun.has("forget backups") ? "forget images" : "forget backups")(),
      prune: steps.step("prune"),
    }),
    clock,
    random: seededRandom(1),
    log: silentLogger,
  });
  const recorded = new Promise((resolve) => store.subscribe(resolve));
  clock.advance(500);
  await recorded;
  await loop.stop();
  return store.view().cluster()?.repository?.status;
}

inOrder("the backup of the cluster", ["upload", success], async (steps) => {
  const status = await runJob(steps, "backup");
  assert.equal(status?.backupError, "");
});

inOrder(
  "the prune of the repository",
  ["list", "forget backups", "forget images", "prune", success],
  async (steps) => {
    const status = await runJob(steps, "prune");
    assert.ok(status?.prunedAt);
  },
);
