import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { HostOutage } from "../../../../../../src/gen/skep/HostOutage.ts";
import type { Volume } from "../../../../../../src/gen/skep/Volume.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("replacing the copy of a node that is down, by hand", () => {
  let cluster: VolumeCluster;
  let homeId = "";
  const volume = () => must(cluster.view.get("volume", "data"), "data");
  const hasSwitched = async () => {
    await cluster.settle(20_000);
    return volume().home?.nodeId !== homeId;
  };
  const note = async () =>
    (await cluster.control.listVolumes({ ref: "data" })).volumes[0]?.note ?? "";
  const change = (fields: (volume: Volume) => Partial<Volume>) =>
    cluster.memory.store.update((tx) => tx.update("volume", { ...volume(), ...fields(volume()) }));
  const setDown = (hostAnswers: boolean) =>
    cluster.changeNode(homeId, (node) => ({
      ...node,
      status: { state: "DOWN", message: "", addr: "", hostAnswers },
    }));
  const setOutage = (given: Partial<HostOutage>) => {
    const at = toTimestamp(cluster.memory.clock.now());
    const times = { lastSeenAt: at, checkedAt: at, dueAt: at, unobservedMs: 0, clockOffsetMs: 0 };
    return change(() => ({
      outage: { ...times, isAnswering: false, isFenced: false, triedNodeIds: [], ...given },
    }));
  };
  const loseLeasedHost = async (managerId = "m") => {
    await cluster.deploy("db", withVolumes({ labels: { "skep.backup.restore-after": "1m" } }));
    const lease = { restoreAfterMs: 60_000, managerSets: [{ nodeIds: [managerId] }] };
    await change(({ home }) => ({ home: home && { ...home, lease } }));
    await setDown(false);
    await setOutage({});
  };
  const [ref, node] = ["data", "n3"];
  const requests = {
    "a restore": (givesUpHost = false) =>
      cluster.control.restoreVolume({
        ref,
        node,
        givesUpHost,
        diskBytes: 1,
        snapshotId: "a".repeat(64),
        companions: [],
        alone: false,
      }),
    "an empty copy": (givesUpHost = false) =>
      cluster.control.useVolume({ ref, node, givesUpHost, copy: "", empty: true }),
    "an older copy": (givesUpHost = false) =>
      cluster.control.useVolume({ ref, node, givesUpHost, copy: "older", empty: false }),
    "a clone": (givesUpHost = false) =>
      cluster.control.cloneCopy({
        ref: "other",
        copy: "foreign",
        into: ref,
        node,
        givesUpHost,
        alone: false,
      }),
  };
  const restore = requests["a restore"];

  beforeEach(async () => {
    cluster = new VolumeCluster();
    const manager = { id: "m", spec: { availability: "DRAIN" }, managerStatus: {} } as const;
    cluster.memory.seed("node", aNode({ ...manager, description: { volumes: {} } }));
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    cluster.start();
    await cluster.deploy("db", withVolumes());
    homeId = must(volume().home, "the home").nodeId;
    await cluster.addCopy(node, "data", { id: "older", state: "COPY_ASIDE" });
    await cluster.addCopy(node, "other", { id: "foreign", state: "COPY_ASIDE" });
  });
  afterEach(() => cluster.stop());

  for (const [name, request] of Object.entries(requests)) {
    it(`by ${name} is refused while the host answers, unless that is given up`, async () => {
      await setDown(true);
      await assert.rejects(request(), /still answers.*--give-up-host/);
      assert.equal(volume().transfer, null);
      await request(true);
      assert.ok(await hasSwitched());
    });

    it(`by ${name} waits for the lease, until it is repeated with the flag`, async () => {
      await loseLeasedHost();
      const { transferId } = await request();
      assert.equal(await hasSwitched(), false);
      assert.match(await note(), /until the lease of node \S+ has expired, at about/);
      assert.equal((await request(true)).transferId, transferId);
      assert.ok(await hasSwitched());
    });
  }

  const ends: Record<string, [() => Promise<unknown>, boolean, string?]> = {
    "ends when the lease has expired": [() => setOutage({ isFenced: true }), true],
    "ends when the node is back": [() => cluster.changeNode(homeId, withState("READY_NODE")), true],
    "ends when the node is removed": [
      () => cluster.memory.store.update((tx) => tx.remove("node", homeId)),
      true,
    ],
    "goes on while the managers of the lease do not answer": [
      () => setOutage({ dueAt: null }),
      false,
    ],
    "ends without managers that are gone": [() => setOutage({ dueAt: null }), true, "removed"],
    "goes on if the host answers again": [() => setOutage({ isAnswering: true }), false],
  };
  for (const [name, [event, want, managerId]] of Object.entries(ends)) {
    it(`has a wait that ${name}`, async () => {
      await loseLeasedHost(managerId);
      await restore();
      assert.equal(await hasSwitched(), false);
      await event();
      assert.equal(await hasSwitched(), want);
    });
  }

  it("has a wait that a move to the old node cancels", async () => {
    await loseLeasedHost();
    await restore();
    await cluster.settle(20_000);
    await cluster.control.moveVolume({ ref, node: homeId });
    await cluster.changeNode(homeId, withState("READY_NODE"));
    assert.equal(await hasSwitched(), false);
    assert.match(cluster.running("db").join(), new RegExp(`^${homeId}:`));
  });

  it("waits if the daemon stops during the restore", async () => {
    cluster.transfers = "stalled";
    await restore();
    await setDown(true);
    cluster.transfers = "done";
    await cluster.changeNode(node, withState("READY_NODE"));
    assert.equal(await hasSwitched(), false);
    assert.match(await note(), /waiting for the host of node/);
    await setDown(false);
    assert.ok(await hasSwitched());
  });
});
