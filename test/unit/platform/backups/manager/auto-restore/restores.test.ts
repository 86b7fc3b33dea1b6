import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { CopyLease } from "../../../../../../src/gen/skep/CopyLease.ts";
import type { Volume } from "../../../../../../src/gen/skep/Volume.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { applyObservations } from "../../../../../../src/platform/backups/manager/auto-restore/apply-observations.ts";
import { LeaseServer } from "../../../../../../src/platform/backups/manager/auto-restore/lease-server.ts";
import { restoreOutlookOf } from "../../../../../../src/platform/backups/manager/auto-restore/outlook.ts";
import { noBackups } from "../../../../../../src/platform/backups/manager/plan-backup.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

const policy = (restoreAfter = "1m") => ({
  "skep.backup": "@hourly",
  "skep.backup.restore-after": restoreAfter,
  "skep.backup.max-loss": "10m",
});

describe("a database with two volumes and a restore policy", () => {
  let cluster: VolumeCluster;
  let homeId = "";
  let held: CopyLease[] = [];
  let readBarrier = async () => {};
  let serial = 0;
  let clockOffsetMs = 0;
  let managers = new Map<string, number>();
  const volume = (id = "data") => must(cluster.view.get("volume", id), id);
  const change = (id: string, fields: (volume: Volume) => Partial<Volume>) =>
    cluster.memory.store.update((tx) =>
      tx.update("volume", { ...volume(id), ...fields(volume(id)) }),
    );
  const deploy = (labels: Record<string, string>, constraints: string[] = []) =>
    cluster.deploy("db", withVolumes({ volumes: ["data", "wal"], labels, constraints }));
  const renew = async ({ isResponseLost = false } = {}) => {
    const response = await new LeaseServer({
      ...cluster.memory,
      nodeId: "m",
      peers: () => [{ nodeId: "m", address: "m" }],
      leader: () => ({ admitRenewal() {} }),
      readBarrier,
      channels: { unary: () => assert.fail("there is no other manager") },
    }).renew(homeId, { sessionId: "s", held });
    if (!isResponseLost) held = response.granted;
    return response;
  };
  const backUp = (id: string, { ageMs = 0, groupId = "g", dataId = "" } = {}) =>
    change(id, ({ home }) => {
      const at = toTimestamp(cluster.memory.clock.now() - ageMs);
      const restorePoint = {
        snapshotId: "abcd",
        groupId,
        at,
        capturedAt: at,
        dataId: dataId || `${home?.copyId}`,
      };
      return {
        backups: {
          ...noBackups,
          lastAt: at,
          restorePoint,
          result: { snapshotId: "abcd", at, pauseMs: 0, warning: "" },
        },
      };
    });
  /** One round of probes, an hour after the host was last seen now. */
  const observe = async (isAnswering = false) => {
    const nowMs = cluster.memory.clock.now();
    const seen = {
      ...{
        termStartMs: 0,
        clockOffsetMs,
        seenAtMs: isAnswering || !volume().outage ? nowMs : undefined,
      },
      ...{ silentMs: 3_600_000, isAnswering, managerSilenceMs: managers },
    };
    await cluster.memory.store.update((tx) =>
      applyObservations(tx, () => seen, { nowMs, newId: () => `id${++serial}` }),
    );
    await cluster.settle();
  };
  const stopService = () => cluster.control.setServiceStopped({ ref: "db", stopped: true });
  const loseHost = async () => {
    await cluster.changeNode(homeId, withState("DOWN"));
    await cluster.settle(200);
    await observe();
  };

  beforeEach(async () => {
    cluster = new VolumeCluster();
    [held, readBarrier, clockOffsetMs] = [[], async () => {}, 0];
    managers = new Map([["m", 3_600_000]]);
    const manager = { id: "m", spec: { availability: "DRAIN" }, managerStatus: {} } as const;
    cluster.memory.seed("node", aNode({ ...manager, description: { volumes: {} } }));
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    cluster.start();
    await deploy(policy());
    homeId = must(volume().home, "the home").nodeId;
    await renew();
    await renew();
    await backUp("data");
    await backUp("wal");
  });
  afterEach(() => cluster.stop());

  it("is restored on one node, and its old copies are kept and revoked", async () => {
    await loseHost();
    const { home, replaced } = volume();
    assert.notEqual(home?.nodeId, homeId);
    assert.equal(volume("wal").home?.nodeId, home?.nodeId);
    assert.match(cluster.running("db").join(), new RegExp(`^${home?.nodeId}:`));
    assert.deepEqual([replaced[0]?.automatic?.hostname, replaced[0]?.expires], [homeId, false]);
    const { granted, revokedCopyIds } = await renew();
    assert.deepEqual([granted.length, revokedCopyIds.length], [0, 2]);
  });

  it("is restored again from the same backup if the new host is lost too", async () => {
    await loseHost();
    homeId = must(volume().home, "the second home").nodeId;
    await loseHost();
    assert.equal(volume().replaced.length, 2);
  });

  it("starts there even if its restart condition is none", async () => {
    const more = { task: { restart: { condition: "RESTART_NONE" } } } as const;
    await cluster.deploy("db", withVolumes({ volumes: ["data", "wal"], labels: policy(), more }));
    await cluster.changeNode(homeId, withState("DOWN"));
    await cluster.settle();
    await observe();
    assert.notEqual(volume().home?.nodeId, homeId);
    assert.match(cluster.running("db").join(), new RegExp(`^${volume().home?.nodeId}:[^,]*$`));
  });

  it("tries another node after a failure", async () => {
    cluster.transfers = "failing";
    await loseHost();
    const failedId = volume().failure?.toNodeId;
    cluster.transfers = "done";
    await observe();
    assert.equal(new Set([homeId, failedId, volume().home?.nodeId]).size, 3);
  });

  it("finishes its restore if the lost node is removed meanwhile", async () => {
    cluster.transfers = "stalled";
    await loseHost();
    await cluster.memory.store.update((tx) => tx.remove("node", homeId));
    await observe();
    cluster.transfers = "done";
    await cluster.settle();
    assert.equal(volume().replaced.length, 1);
  });

  const returns: Record<string, () => Promise<unknown>> = {
    "its service is stopped": stopService,
    "the host answers a probe": () => observe(true),
    "the host opens a session": () => cluster.changeNode(homeId, withState("READY_NODE")),
    "the host renews its lease": () => renew(),
  };
  for (const [sign, happen] of Object.entries(returns)) {
    it(`keeps its own data if ${sign} during the restore`, async () => {
      cluster.transfers = "stalled";
      await loseHost();
      assert.equal(restoreOutlookOf(cluster.view, volume()).kind, "restoring");
      await happen();
      cluster.transfers = "done";
      await cluster.settle();
      for (const { home, transfer, failure } of [volume(), volume("wal")])
        assert.deepEqual([home?.nodeId, transfer, failure], [homeId, null, null]);
    });
  }

  const blockers: [RegExp, () => Promise<unknown>][] = [
    [
      /wal would lose up to 10m32s of writes, and its max-loss is 10m/,
      () => backUp("wal", { ageMs: 600_000 }),
    ],
    [
      /would lose up to 11m1s/,
      async () => {
        clockOffsetMs = 660_000; // The cluster clock has stood still for so long.
      },
    ],
    [/are from different times/, () => backUp("wal", { groupId: "other" })],
    [/no backup since its data was replaced/, () => backUp("data", { dataId: "earlier" })],
    [/all of its services are stopped/, () => stopService()],
    [
      /most of the managers that node \w+ last knew/,
      async () => {
        await cluster.changeNode("m", (node) => ({ ...node, managerStatus: null }));
        managers = new Map();
      },
    ],
    [/no other node fits/, () => deploy(policy(), [`node.hostname==${homeId}`])],
    [
      /"skep node reboot" has not finished/,
      () => {
        const labels = { "skep.reboot": `${"0".repeat(36)} begun` };
        return cluster.changeNode(homeId, withSpec({ annotations: { name: "", labels } }));
      },
    ],
    [
      /before it learned of the policy/,
      async () => {
        await deploy(policy("off"));
        await renew();
        await deploy(policy());
        await renew({ isResponseLost: true });
      },
    ],
  ];
  for (const [reason, prepare] of blockers) {
    it(`is not restored: ${reason.source}`, async () => {
      await prepare();
      await loseHost();
      const outlook = restoreOutlookOf(cluster.view, volume());
      assert.match(outlook.kind === "blocked" ? outlook.reason : outlook.kind, reason);
      assert.deepEqual([volume().home?.nodeId, volume().transfer], [homeId, null]);
    });
  }

  it("has the longer of two terms recorded until the node has confirmed the shorter", async () => {
    const recorded = async (options = {}) => {
      await renew(options);
      return volume().home?.lease?.restoreAfterMs;
    };
    await deploy(policy("10m"));
    assert.equal(await recorded(), 600_000);
    await deploy(policy("1m"));
    assert.equal(await recorded({ isResponseLost: true }), 600_000);
    assert.equal(await recorded(), 600_000);
    assert.equal(await recorded(), 60_000);
  });

  it("gets no lease from a leader that has lost its quorum", async () => {
    readBarrier = () => Promise.reject(new Error("no quorum"));
    await assert.rejects(renew(), /no quorum/);
  });
});
