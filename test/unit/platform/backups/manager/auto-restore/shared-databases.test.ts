import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { PathKind } from "../../../../../../src/gen/skep/PathKind.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { orphanAfterMs } from "../../../../../../src/manager/orchestrator/orphans.ts";
import type { HostObservation } from "../../../../../../src/platform/backups/manager/auto-restore/next-outage.ts";
import {
  planLeases,
  revokedCopyIds,
} from "../../../../../../src/platform/backups/manager/auto-restore/plan-leases.ts";
import { endExpiredTasks } from "../../../../../../src/platform/backups/manager/auto-restore/task-leases.ts";
import { forecastSteps } from "../../../../../../src/platform/problems/manager/risks/forecast.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
} from "../../../../../support/volumes/volume-cluster.ts";
import { resultOf } from "../../../problems/manager/risks/result-of.ts";

const label = "skep.backup.restore-after";
const policy = { [label]: "1m" };
const volumeMount = (volume: NonNullable<MountInput["volume"]>): MountInput => ({
  ...{ type: "VOLUME", source: "data", target: "/data" },
  volume,
});
const device = (type: string, device: string, labels = {}) =>
  volumeMount({ driverOptions: { type, device }, labels });
const nfs = device("nfs", "files:/db");
const bind: MountInput = { type: "BIND", source: "/mnt/db", target: "/data" };
const db = (mount: MountInput, labels = {}, more: ServiceSpecInput = {}): ServiceSpecInput => ({
  annotations: { labels },
  replicated: { replicas: 1 },
  ...more,
  task: {
    container: { image: "redis:7", mounts: [mount] },
    placement: { constraints: ["node.hostname!=n3"] },
    ...more.task,
  },
});

describe("a database on shared storage", () => {
  let cluster: VolumeCluster;
  let host: string;
  const hosts = () => cluster.running("db").map((text) => text.split(":")[0]);
  const reportPath = async (kind: PathKind) => {
    const hostPaths = { round: "", answers: [{ path: "/mnt/db", kind }] };
    for (const id of ["n1", "n2"]) await cluster.changeInventory(id, () => ({ hostPaths }));
  };
  const start = async (spec: ServiceSpecInput) => {
    const warnings = await cluster.deploy("db", spec);
    host = must(hosts()[0], "the host");
    return warnings.join("\n");
  };
  const loseHost = async () => {
    await cluster.changeNode(host, withState("DOWN"));
    await cluster.settle();
  };
  const assertMoved = () => assert.deepEqual(hosts(), [host === "n1" ? "n2" : "n1"]);
  /** Two renewals. A node of the previous release returns the lease without its flag. */
  const renew = (isTask = true) =>
    cluster.memory.store.update((tx) => {
      const managers = [{ nodeId: "n3", address: "n3" }];
      const { granted } = planLeases(tx, { nodeId: host, held: [] }, managers);
      const held = granted.map((lease) => ({ ...lease, isTask }));
      for (const task of planLeases(tx, { nodeId: host, held }, managers).tasks)
        tx.update("task", task);
      return held;
    });
  const observe = async (silentMs: number, given: Partial<HostObservation> = {}) => {
    const seen = {
      ...{ termStartMs: 0, seenAtMs: 0, silentMs, isAnswering: false, clockOffsetMs: 0 },
      managerSilenceMs: new Map([["n3", silentMs]]),
      ...given,
    };
    const { store, clock } = cluster.memory;
    await store.update((tx) => endExpiredTasks(tx, () => seen, clock.now()));
    await cluster.settle();
  };
  const forecast = () => {
    const request = { node: host, sites: new Map() };
    const { nodes } = resultOf(forecastSteps(cluster.view, request, cluster.memory.clock.now()));
    const risk = nodes[0]?.pauses[0]?.risk;
    return `${risk?.text}; ${risk?.remedy}`;
  };

  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    const { managerStatus } = aNode({ managerStatus: { reachability: "REACHABLE" } });
    await cluster.changeNode("n3", (node) => ({ ...node, role: "MANAGER", managerStatus }));
    for (const id of ["n1", "n2"]) {
      await cluster.changeNode(id, (node) => {
        const description = must(node.description, "the description");
        const plugins = [{ type: "Volume", name: "san" }];
        return {
          ...node,
          description: { ...description, engine: { engineVersion: "", labels: {}, plugins } },
        };
      });
    }
    await reportPath("PATH_SHARED");
  });
  afterEach(() => cluster.stop());

  for (const [name, mount] of Object.entries({
    "an NFS volume": nfs,
    "a CIFS volume": device("cifs", "//files/db"),
    "a device that Skep cannot locate": device("glusterfs", "files:db"),
    "a plugin's volume": volumeMount({ driver: "san" }),
    "a bind mount": bind,
  })) {
    it(`waits for its host on ${name}, and keeps its task when that returns`, async () => {
      await start(db(mount));
      const [task] = cluster.tasksOf("db");
      assert.match(forecast(), /stays down.*--label-add skep.backup.restore-after=1m db"/);
      await loseHost();
      await cluster.memory.clock.run(orphanAfterMs + 1);
      await cluster.settle();
      assert.deepEqual(hosts(), []);
      assert.match(await cluster.errors("db"), /may still be writing .*"skep node rm --force n\d"/);
      cluster.stopsTasks = false; // A real node is not told of a provisional shutdown.
      await cluster.changeNode(host, withState("READY_NODE"));
      await cluster.settle(40_000);
      assert.deepEqual(hosts(), [host]);
      assert.equal(cluster.view.get("task", task?.id ?? "")?.desiredState, "RUNNING");
    });
  }

  it("does not wait with its files in memory, or if it allows a second writer", async () => {
    for (const spec of [db(device("tmpfs", "tmpfs")), db(nfs, { "skep.second-writer": "true" })]) {
      await start(spec);
      await loseHost();
      await cluster.settle();
      assertMoved();
      await cluster.changeNode(host, withState("READY_NODE"));
      await cluster.settle(40_000);
    }
  });

  it("starts elsewhere once its node is removed, but not when that is only drained", async () => {
    await start(db(nfs));
    await loseHost();
    await cluster.changeNode(host, withSpec({ availability: "DRAIN" }));
    await cluster.settle();
    assert.deepEqual(hosts(), []);
    await cluster.control.removeNode({ ref: host, force: true });
    await cluster.settle();
    assertMoved();
  });

  it("moves in a drain", async () => {
    await start(db(nfs));
    await cluster.changeNode(host, withSpec({ availability: "DRAIN" }));
    await cluster.settle();
    assertMoved();
  });

  it("waits if its host is lost in the middle of an update", async () => {
    await start(db(nfs));
    cluster.stopsTasks = false;
    await cluster.changeNode(host, withSpec({ availability: "DRAIN" }));
    await cluster.settle();
    await loseHost();
    await cluster.settle(200_000);
    assert.deepEqual(hosts(), []);
    assert.match(await cluster.errors("db"), /may still be writing/);
  });

  it("waits although it was scaled to 0, moved by a constraint, or removed and created again", async () => {
    await start(db(nfs));
    await loseHost();
    const elsewhere = { task: { placement: { constraints: [`node.hostname!=${host}`] } } };
    await cluster.deploy("db", db(nfs, {}, { replicated: { replicas: 0 } }));
    await cluster.deploy("db", db(nfs, {}, elsewhere));
    assert.deepEqual(hosts(), []);
    await cluster.control.removeService({ ref: "db" });
    await cluster.settle(120_000);
    await cluster.deploy("db", db(nfs));
    assert.deepEqual(hosts(), []);
    assert.match(await cluster.errors("db"), /may still be writing/);
  });

  it("runs one of two replicas on a host path that turns out to be a share", async () => {
    for (const id of ["n1", "n2"])
      await cluster.changeInventory(id, () => ({ hostPaths: { round: "", answers: [] } }));
    await start(db(bind, {}, { replicated: { replicas: 2 } }));
    await reportPath("PATH_SHARED");
    await cluster.settle();
    assert.deepEqual(hosts(), [host]);
  });

  for (const [name, spec] of Object.entries({
    "on its mount": db(device("nfs", "files:/db", policy)),
    "on the service": db(bind, policy),
    "and no restarts": db(nfs, policy, { task: { restart: { condition: "RESTART_NONE" } } }),
  })) {
    it(`fails over when its lease has expired, with the policy ${name}`, async () => {
      assert.doesNotMatch(await start(spec), /cannot be backed up|repository|no effect/);
      const held = await renew();
      assert.match(forecast(), /pauses for 1m0s, and then/);
      await loseHost();
      await observe(59_000);
      await observe(60_000, { isAnswering: true });
      await observe(60_000, { managerSilenceMs: new Map([["n3", 1_000]]) });
      assert.deepEqual([hosts(), revokedCopyIds(cluster.view, held)], [[], []]);
      await observe(60_000);
      assert.equal(hosts().length, 1);
      assert.deepEqual(revokedCopyIds(cluster.view, held), [held[0]?.copyId]);
    });
  }

  it("does not fail over from a node that does not enforce the lease", async () => {
    await start(db(nfs, policy));
    await renew(false);
    assert.match(forecast(), /stays down/);
    await loseHost();
    await observe(600_000);
    assert.match(await cluster.errors("db"), /went down before it learned of the policy/);
  });

  it("waits for the longer time if the policy is shortened while its host is lost", async () => {
    await start(db(nfs, { [label]: "10m" }));
    await renew();
    await loseHost();
    await cluster.deploy("db", db(nfs, policy));
    await observe(599_000);
    assert.match(await cluster.errors("db"), /unreachable for 10m/);
    await observe(600_000);
    assertMoved();
  });

  it("refuses a malformed policy, and warns of one that has no effect", async () => {
    await assert.rejects(cluster.deploy("db", db(nfs, { [label]: "5s" })), /from 1m to 720h/);
    assert.match(await start(db(volumeMount({}), policy)), /has no effect/);
  });
});
