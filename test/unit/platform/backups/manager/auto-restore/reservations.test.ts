import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { byText } from "../../../../../../src/base/lists.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { applyObservations } from "../../../../../../src/platform/backups/manager/auto-restore/apply-observations.ts";
import { requestRestore } from "../../../../../../src/platform/backups/manager/backup-requests.ts";
import { noBackups } from "../../../../../../src/platform/backups/manager/plan-backup.ts";
import { forecastSteps } from "../../../../../../src/platform/problems/manager/risks/forecast.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  type VolumeServiceOptions,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

const labels = { "skep.backup": "@hourly", "skep.backup.restore-after": "1m" };
const cpus = (count: number) => ({ resources: { reservations: { nanoCpus: count * 1e9 } } });

// Each node has four CPUs. The services begin on n1, and a global service leaves one CPU on each other node.
describe("the reservations of restores", () => {
  let cluster: VolumeCluster;
  let serial = 0;
  const context = () => ({ nowMs: cluster.memory.clock.now(), newId: () => `id${++serial}` });
  const volume = (id: string) => must(cluster.view.get("volume", id), id);
  const reserved = (...ids: string[]) => ids.map((id) => volume(id).reservation?.nodeId);
  const nodesOf = (...names: string[]) =>
    names.map((name) => cluster.running(name).map((text) => text.slice(0, 2))).map(String);
  const stateless: ServiceSpecInput = { task: { container: { image: "web" }, ...cpus(1) } };
  const database = (volumes: string[], options: VolumeServiceOptions = {}) =>
    withVolumes({ volumes, labels, more: { task: cpus(1) }, ...options });
  const setOthers = async (availability: "ACTIVE" | "PAUSE") => {
    for (const id of ["n2", "n3"]) await cluster.changeNode(id, withSpec({ availability }));
  };
  const deployOnFirst = async (services: Record<string, ServiceSpecInput>) => {
    await setOthers("PAUSE");
    for (const [name, spec] of Object.entries(services)) await cluster.deploy(name, spec);
    await setOthers("ACTIVE");
    const at = toTimestamp(cluster.memory.clock.now());
    await cluster.memory.store.update((tx) => {
      for (const stored of [...tx.all("volume")]) {
        const home = must(stored.home, "a home");
        const restorePoint = {
          snapshotId: "ab",
          groupId: "g",
          at,
          capturedAt: at,
          dataId: home.copyId,
        };
        tx.update("volume", {
          ...stored,
          home: { ...home, lease: { restoreAfterMs: 60_000, managerSets: [] } },
          backups: { ...noBackups, lastAt: at, restorePoint },
        });
      }
    });
  };
  const setState = async (id: string, state: "DOWN" | "READY_NODE") => {
    await cluster.changeNode(id, withState(state));
    await cluster.settle();
  };
  const endWait = async () => {
    const seen = {
      ...{ termStartMs: 0, clockOffsetMs: 0, seenAtMs: undefined, isAnswering: false },
      ...{ silentMs: 3_600_000, managerSilenceMs: new Map() },
    };
    await cluster.memory.store.update((tx) => applyObservations(tx, () => seen, context()));
    await cluster.settle();
  };
  const forecast = () => {
    const steps = forecastSteps(cluster.view, { node: "n1", sites: new Map() }, context().nowMs);
    let step = steps.next();
    while (!step.done) step = steps.next();
    return JSON.stringify(step.value);
  };
  const restoreByHand = (ref: string) =>
    cluster.memory.store.update((tx) => {
      const request = { ref, snapshotId: "a".repeat(64), diskBytes: 1, companions: [] };
      const options = { alone: false, isConfirmed: false, stack: "" };
      return requestRestore(tx, { ...request, ...options }, undefined, context());
    });

  beforeEach(async () => {
    cluster = new VolumeCluster();
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    const placement = { constraints: ["node.hostname!=n1"] };
    const task = { container: { image: "agent" }, placement, ...cpus(3) };
    await cluster.start().deploy("agent", { replicated: null, global: {}, task });
  });
  afterEach(() => cluster.stop());

  it("keep two restores apart, and ahead of a stateless replica, as the forecast says", async () => {
    await deployOnFirst({ web: stateless, a: database(["a", "wal"]), b: database(["b"]) });
    assert.equal(forecast().match(/service [ab] comes back by itself/g)?.length, 2);
    assert.match(forecast(), /service web lacks 1 task/);
    await setState("n1", "DOWN");
    assert.deepEqual(reserved("a", "wal", "b"), ["n2", "n2", "n3"]);
    assert.match(await cluster.errors("web"), /room is reserved for the restore or move of a.*b/);
    await endWait();
    assert.deepEqual(nodesOf("a", "b"), ["n2", "n3"]);
    assert.match(await cluster.errors("web"), /insufficient CPUs on 2 nodes/);
    assert.deepEqual(reserved("a", "wal", "b"), [undefined, undefined, undefined]);
  });

  it("begin only when the host of a down node stops answering", async () => {
    await deployOnFirst({ a: database(["a"]) });
    for (const hostAnswers of [true, false]) {
      const status = { state: "DOWN", addr: "", message: "", hostAnswers } as const;
      await cluster.changeNode("n1", (node) => ({ ...node, status }));
      await cluster.settle();
      assert.deepEqual(reserved("a"), [hostAnswers ? undefined : "n2"]);
    }
  });

  it("leave a replica its room when it crashes on a healthy node", async () => {
    await deployOnFirst({ a: database(["a"]) });
    const placement = { constraints: ["node.hostname!=n1"] };
    await cluster.deploy("web", {
      replicated: { replicas: 2 },
      task: { ...stateless.task, placement },
    });
    await setState("n1", "DOWN");
    const before = nodesOf("web");
    await cluster.memory.store.update((tx) => {
      const task = must(cluster.tasksOf("web")[0], "a task");
      tx.update("task", { ...task, status: task.status && { ...task.status, state: "FAILED" } });
    });
    await cluster.settle();
    assert.deepEqual([reserved("a"), nodesOf("web")], [[""], before]);
  });

  it("hold room for a task whose restart condition is none", async () => {
    const more = { task: { ...cpus(1), restart: { condition: "RESTART_NONE" } } } as const;
    await deployOnFirst({
      web: { ...stateless, replicated: { replicas: 2 } },
      a: database(["a"], { more }),
    });
    await setState("n1", "DOWN");
    await endWait();
    assert.deepEqual(nodesOf("a"), ["n2"]);
  });

  it("are released when the host returns", async () => {
    await deployOnFirst({ a: database(["a"]), b: database(["b"]) });
    await setState("n1", "DOWN");
    await cluster.deploy("web", {
      ...stateless,
      task: { ...stateless.task, placement: { constraints: ["node.hostname==n2"] } },
    });
    assert.deepEqual(nodesOf("web"), [""]);
    await setState("n1", "READY_NODE");
    assert.deepEqual(nodesOf("a", "b", "web"), ["n1", "n1", "n2"]);
    assert.deepEqual(reserved("a", "b"), [undefined, undefined]);
  });

  for (const hasBegun of [false, true]) {
    const harms = { dies: withState("DOWN"), "is paused": withSpec({ availability: "PAUSE" }) };
    for (const [harm, change] of Object.entries(harms)) {
      it(`move if the target ${harm} ${hasBegun ? "during" : "before"} the restore`, async () => {
        await deployOnFirst({ a: database(["a"]) });
        await setState("n1", "DOWN");
        cluster.transfers = "stalled";
        if (hasBegun) await endWait();
        await cluster.changeNode("n2", change);
        await cluster.settle();
        cluster.transfers = "done";
        await endWait();
        assert.deepEqual(nodesOf("a"), ["n3"]);
      });
    }
  }

  it("stay while the nodes reconnect to a new leader", async () => {
    await deployOnFirst({ web: stateless, a: database(["a"]), b: database(["b"]) });
    await setState("n1", "DOWN");
    await cluster.stop();
    for (const id of ["n2", "n3"])
      await cluster.changeNode(id, (node) => ({
        ...node,
        status: { state: "UNKNOWN", message: "", addr: "" },
      }));
    await cluster.start().settle();
    for (const id of ["n3", "n2"]) await setState(id, "READY_NODE");
    assert.deepEqual(reserved("a", "b"), ["n2", "n3"]);
    assert.match(await cluster.errors("web"), /insufficient CPUs/);
  });

  it("need room for all services that share a volume", async () => {
    await deployOnFirst({ a: database(["a"]), reader: database(["a"]) });
    assert.match(forecast(), /no other node fits: service \w+ cannot run on node n2/);
    await setState("n1", "DOWN");
    assert.match(await cluster.errors("a"), /will not restore it, because no other node fits/);
  });

  it("need room for only one of the replicas that share a volume", async () => {
    const sharing = { replicas: 2 };
    await deployOnFirst({ a: database(["a"], sharing) });
    await setState("n1", "DOWN");
    await endWait();
    assert.equal(cluster.running("a").filter((text) => text.startsWith("n2")).length, 1);
  });

  it("count the disk space of other restores", async () => {
    const small = { more: {} };
    await deployOnFirst({ a: database(["a"], small), b: database(["b"], small) });
    await cluster.changeInventory("n1", ({ copies }) => ({
      copies: copies.map((copy) => ({ ...copy, sizeBytes: 6e11 })),
    }));
    await cluster.changeInventory("n3", () => ({ freeBytes: 0 }));
    await setState("n1", "DOWN");
    assert.deepEqual(reserved("a", "b"), ["n2", ""]);
    assert.match(await cluster.errors("b"), /node n2 has .* free, but the backup needs/);
  });

  it("yield to the restart of a task that is pinned to their node", async () => {
    await cluster.deploy("c", database(["c"], { labels: {}, constraints: ["node.hostname==n2"] }));
    await deployOnFirst({ a: database(["a"]), b: database(["b"]) });
    await setState("n1", "DOWN");
    for (const stopped of [true, false]) {
      await cluster.control.setServiceStopped({ ref: "c", stopped });
      await cluster.settle();
    }
    assert.deepEqual([nodesOf("c"), reserved("a", "b")], [["n2"], ["n3", ""]]);
  });

  it("keep restores by hand from overbooking a node", async () => {
    const uncovered = (name: string) => database([name], { labels: {} });
    await deployOnFirst({ a: uncovered("a"), b: uncovered("b"), c: uncovered("c") });
    // Without reservations, the node with fewer volumes would be chosen twice.
    const onLast = { labels: {}, more: {}, constraints: ["node.hostname==n3"] };
    await cluster.deploy("files", database(["x", "y"], onLast));
    await setState("n1", "DOWN");
    await restoreByHand("a");
    await restoreByHand("b");
    await assert.rejects(restoreByHand("c"), /cannot run on node n\d \(insufficient CPUs\)/);
    await cluster.deploy("web", stateless);
    assert.deepEqual(nodesOf("a", "b", "web"), ["n2", "n3", ""]);
  });

  it("keep the moves of a drain from overbooking a node", async () => {
    await deployOnFirst({ web: stateless, a: database(["a"]), b: database(["b"]) });
    await cluster.control.setServiceStopped({ ref: "web", stopped: true });
    cluster.transfers = "stalled";
    await cluster.changeNode("n1", withSpec({ availability: "DRAIN" }));
    await cluster.settle();
    await cluster.control.setServiceStopped({ ref: "web", stopped: false });
    await cluster.settle();
    cluster.transfers = "done";
    await cluster.settle();
    assert.deepEqual(nodesOf("a", "b", "web").toSorted(byText), ["", "n2", "n3"]);
  });
});
