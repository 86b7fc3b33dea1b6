import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import { byText } from "../../../../../src/base/lists.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { VolumeCluster, withState } from "../../../../support/volumes/volume-cluster.ts";
import { aMount } from "../../storage/manager/volumes/mounting-services.ts";

/** The volumes of each service. The service `db` is a database, and the suffix ":ro" makes a mount read-only. */
type Layout = Record<string, string>;

const socket = { db: "data wal socket", web: "uploads socket" };
const archived = { db: "data wal", archiver: "wal archive" };
const shared = { web: "uploads shared", worker: "results shared" };
const cases: [name: string, layout: Layout, volume: string, want: string][] = [
  ["spares a database that shares its socket", socket, "uploads", "uploads"],
  ["takes all that a database writes", socket, "data", "data socket wal"],
  ["takes the data with its log", socket, "wal", "data socket wal"],
  ["takes a log that another service writes too", archived, "data", "data wal"],
  ["never takes a database's log without its data", archived, "archive", "archive"],
  ["ends at a shared volume", shared, "uploads", "shared uploads"],
  ["ignores readers", { web: "a", worker: "b", viewer: "a:ro b:ro" }, "a", "a"],
  [
    "spares a database that a tool also writes",
    { db: "data", tool: "data dumps" },
    "dumps",
    "dumps",
  ],
];

describe("the consistency group of a volume", () => {
  let cluster: VolumeCluster;
  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    const { repository = null } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) =>
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository }),
    );
  });
  afterEach(() => cluster.stop());

  async function deploy(layout: Layout): Promise<void> {
    for (const [name, volumes] of Object.entries(layout)) {
      const mounts = volumes.split(" ").map((text) => aMount(text.replace(/^\w+/, "$&:/$&")));
      const container = { image: name === "db" ? "postgres:16" : "app", mounts };
      await cluster.deploy(name, { replicated: { replicas: 1 }, task: { container } });
    }
  }
  const saved = (ref: string) => ({ ref, snapshotId: "a".repeat(64), diskBytes: 1 });
  const homeOf = (id: string) => must(cluster.view.get("volume", id)?.home, id);
  function requestFor(ref: string) {
    const others = [...cluster.view.all("volume")].filter(({ id }) => id !== ref);
    return { ...saved(ref), companions: others.map(({ id }) => saved(id)), node: "", alone: false };
  }
  const listOf = (ids: string[]) => ids.toSorted(byText).join(" ");

  for (const [name, layout, ref, want] of cases) {
    it(`${name}, in a restore before and after the services are removed`, async () => {
      await deploy(layout);
      const { volumes } = await cluster.control.getRestorePlan(requestFor(ref));
      assert.equal(listOf(volumes.map((volume) => volume.ref)), want);
      assert.equal(cluster.view.get("volume", ref)?.transfer, null);
      for (const service of Object.keys(layout))
        await cluster.control.removeService({ ref: service });
      await cluster.settle();
      assert.equal(listOf((await cluster.control.restoreVolume(requestFor(ref))).volumeIds), want);
    });

    it(`${name}, in a return to the copies that a move has left`, async () => {
      await deploy(layout);
      const { nodeId: node, copyId: copy } = homeOf(ref);
      await cluster.control.moveVolume({ ref, node: node === "n3" ? "n1" : "n3" });
      await cluster.settle();
      assert.equal(
        listOf((await cluster.control.useVolume({ ref, node, copy, empty: false })).volumeIds),
        want,
      );
    });
  }

  it("leaves out a shared volume that was already restored after the loss of its node", async () => {
    await deploy(shared);
    await cluster.changeNode(homeOf("shared").nodeId, withState("DOWN"));
    await cluster.control.restoreVolume(requestFor("uploads"));
    await cluster.settle();
    assert.deepEqual((await cluster.control.restoreVolume(requestFor("results"))).volumeIds, [
      "results",
    ]);
  });

  it("is not chosen again for a confirmed plan", async () => {
    await deploy(shared);
    const request = { ...requestFor("uploads"), companions: [], isConfirmed: true };
    assert.deepEqual((await cluster.control.restoreVolume(request)).volumeIds, ["uploads"]);
  });
});
