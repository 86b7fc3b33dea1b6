import assert from "node:assert/strict";
import { overlapsAny, storagePathOf } from "../../../../../../src/api/syntax/storage-path.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { isReleaseInProgress } from "../../../../../../src/model/releases.ts";
import { ReleaseCluster, step } from "../../../deploys/manager/releases/release-cluster.ts";
import { share, watchWriters, writer } from "../../../deploys/manager/releases/writers.ts";

const db = writer("db", "slow:1", "v");
const pg = writer("pg", "slow:2", "v");
const startFirst = { update: { order: "START_FIRST", failureAction: "ROLLBACK_UPDATE" } } as const;
const replicas = (count: number) => ({ replicated: { replicas: count } });
const folder = { type: "BIND", source: "/srv/db", target: "/data" } as const;

const edits: Record<string, readonly [ReleaseStepInput[], ReleaseStepInput[]]> = {
  "a rename": [[db], [pg]],
  "a rename with a bind mount": [
    [writer("db", "slow:1", folder)],
    [writer("pg", "slow:1", folder)],
  ],
  "a rename of a global service": [
    [writer("db", "slow:1", "v", { global: {} })],
    [writer("pg", "slow:2", "v", { global: {} })],
  ],
  "a rename of a service that is never restarted": [
    [writer("db", "slow:1", "v", { task: { restart: { condition: "RESTART_NONE" } } })],
    [pg],
  ],
  "an old writer that comes first": [
    [writer("db", "slow:1", "v", replicas(3))],
    [step("db", "slow:3", replicas(3)), pg],
  ],
  "an old writer that depends on the new writer": [
    [db],
    [pg, step("db", "slow:3", {}, { pg: "service_healthy" })],
  ],
  "an old writer that goes on reading": [
    [db],
    [pg, writer("db", "slow:3", share("v", { readOnly: true }))],
  ],
  "an old writer that is scaled to 0": [
    [writer("pg", "slow:2", "v", replicas(0)), db],
    [pg, writer("db", "slow:1", "v", replicas(0))],
  ],
  "a swap": [
    [db, writer("pg", "slow:2", "w")],
    [writer("db", "slow:3", "w"), writer("pg", "slow:4", "v", {}, { db: "service_healthy" })],
  ],
  "a swap with start-first": [
    [writer("db", "slow:1", "v", startFirst), writer("pg", "slow:2", "w", startFirst)],
    [writer("db", "slow:3", "w", startFirst), writer("pg", "slow:4", "v", startFirst)],
  ],
  "a job that comes before the new writer": [
    [db],
    [
      writer("convert", "migrate:1", "v", { replicatedJob: { totalCompletions: 1 } }),
      writer("pg", "slow:2", "v", {}, { convert: "service_completed_successfully" }),
    ],
  ],
};

async function deployed(services: ReleaseStepInput[]) {
  const cluster = new ReleaseCluster();
  const checkWriters = watchWriters(cluster);
  await cluster.deploy({ services });
  const service = (name: string) => must(cluster.view.byName("service", `shop_${name}`), name);
  const notes = (name: string) =>
    cluster.view
      .tasksOfService(service(name).id)
      .map(({ status }) => status?.err)
      .join("");
  const settlesAs = async (want: string[]) => {
    await cluster.run(12);
    checkWriters();
    assert.deepEqual(cluster.services, want);
  };
  return { cluster, former: cluster.services, service, notes, settlesAs };
}

describe("one service at a time writes a volume", () => {
  for (const [name, [before, services]] of Object.entries(edits)) {
    it(`in ${name}, its rollback, and its failure`, async () => {
      const { cluster, former, settlesAs } = await deployed(before);
      assert.equal((await cluster.deploy({ services })).failure, null);
      await settlesAs((await deployed(services)).former);
      assert.equal((await cluster.deploy({ isRollback: true })).failure, null);
      await settlesAs(former);
      await cluster.deploy({ services: [...services, step("z", "hangs:1")], timeoutMs: 20_000 });
      await settlesAs(former);
    });

    it(`in ${name} that is cancelled and repeated at once, while leaders change`, async () => {
      const { cluster, former, settlesAs } = await deployed(before);
      for (const ticks of [1, 7, 0, 3, 9]) {
        await cluster.request({ services: [...services, step("z", "hangs:1")] });
        await cluster.run(ticks);
        await cluster.control.cancelRelease({ stack: "shop", user: "ann" });
        cluster.killLeaderAfter(1);
        while (cluster.releases.some(isReleaseInProgress)) await cluster.run(1);
      }
      await cluster.finish();
      await settlesAs(former);
    });
  }

  it("when the old writer's update rolls back by itself", async () => {
    const { cluster, former, settlesAs } = await deployed([db]);
    const update = { failureAction: "ROLLBACK_UPDATE" } as const;
    await cluster.deploy({ services: [pg, step("db", "bad:1", { update })] });
    await settlesAs(former);
  });

  it("when a service is created right after the removal of another", async () => {
    const { cluster, settlesAs } = await deployed([db]);
    await cluster.control.removeService({ ref: "shop_db" });
    await cluster.control.createService({ spec: must(pg.spec, "the spec") });
    await settlesAs(["pg slow:2 [slow:2]"]);
  });

  it("when the old writer is gone, and its task is on a node that is cut off", async () => {
    const { cluster, service, notes, settlesAs } = await deployed([db]);
    const { id } = service("db");
    const nodeId = cluster.view.tasksOfService(id)[0]?.nodeId ?? "";
    await cluster.control.removeService({ ref: id });
    await cluster.setNodeState(nodeId, "DOWN");
    await cluster.run(2);
    assert.equal(cluster.view.get("service", id), undefined);
    await cluster.request({ services: [pg] });
    await settlesAs(["pg slow:2 []"]);
    assert.match(notes("pg"), /^volume v is still in use by service shop_db on node .*is down/);
    await cluster.setNodeState(nodeId, "READY_NODE");
    await settlesAs(["pg slow:2 [slow:2]"]);
  });

  it("when the old writer alone is rolled back, which is refused until the new writer lets go", async () => {
    const { cluster, service, settlesAs } = await deployed([db]);
    await cluster.deploy({ services: [step("db", "slow:3"), pg] });
    const { id: serviceId, specVersion: version } = service("db");
    const rollBack = () => cluster.control.updateService({ serviceId, version, rollback: true });
    await assert.rejects(rollBack, /has handed volume v over to service shop_pg/);
    await settlesAs(["db slow:3 [slow:3]", "pg slow:2 [slow:2]"]);
    await cluster.deploy({ services: [step("db", "slow:3"), step("pg", "slow:4")] });
    await rollBack();
    await settlesAs(["db slow:1 [slow:1]", "pg slow:4 [slow:4]"]);
  });

  it("but one that shares it by the file is not stopped for the rename of another", async () => {
    const files = writer("files", "files:1", "v");
    const { cluster } = await deployed([files, db]);
    await cluster.deploy({ services: [files, pg] });
    assert.deepEqual(
      cluster.started.toSorted((a, b) => a.localeCompare(b)),
      ["files:1", "slow:1", "slow:2"],
    );
  });
});

describe("storage paths", () => {
  for (const [a, b, want] of [
    ["db", "db/main", true],
    ["db/a", "db/b", false],
    ["db", "db2", false],
    ["db", "/db", false],
    ["/srv", "/srv/db", true],
    ["db-{{.Task.Slot}}", "db-12", true],
    ["db-{{.Task.Slot}}", "db-old", false],
  ] as const) {
    it(`${a} and ${b} ${want ? "overlap" : "are apart"}`, () => {
      assert.deepEqual([overlapsAny(a, [b]), overlapsAny(b, [a])], [want, want]);
    });
  }

  it("leave out what is no data, and do not depend on spelling", () => {
    const sources = ["/", "/var/run/docker.sock", "/etc/localtime", "/dev", "/srv//db/", "/devel"];
    assert.deepEqual(
      sources.flatMap((source) => storagePathOf("bind", source) ?? []),
      ["/srv/db", "/devel"],
    );
  });
});
