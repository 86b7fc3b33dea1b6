import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { PathKind } from "../../../../../../src/gen/skep/PathKind.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { watchedPaths } from "../../../../../../src/model/host-paths/pinning.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { restoreOutlookOf } from "../../../../../../src/platform/backups/manager/auto-restore/outlook.ts";
import { backupCommandFor } from "../../../../../../src/platform/backups/manager/backup-command.ts";
import { noBackups } from "../../../../../../src/platform/backups/manager/plan-backup.ts";
import { forecastSteps } from "../../../../../../src/platform/problems/manager/risks/forecast.ts";
import { restorePolicyOf } from "../../../../../../src/platform/storage/manager/volumes/restore-coverage.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  type VolumeServiceOptions,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";
import { made, node } from "../../../images/manager/nodes.ts";
import { resultOf } from "../../../problems/manager/risks/result-of.ts";

const policy = { "skep.backup": "*/5 * * * *", "skep.backup.restore-after": "10m" };
const stack = (name: string) => ({ "com.docker.stack.namespace": name });
const all = ["n1", "n2", "n3"];

describe("a restore policy, before any host is lost", () => {
  let cluster: VolumeCluster;
  const volume = () => must(cluster.view.get("volume", "data"), "the volume");
  const homeId = () => must(volume().home, "the home").nodeId;
  const spec = (options: VolumeServiceOptions = {}) => withVolumes({ labels: policy, ...options });
  const withMount = (mount: MountInput, more: ServiceSpecInput = {}): ServiceSpecInput => {
    const data = {
      type: "VOLUME",
      source: "data",
      target: "/d",
      volume: { labels: policy },
    } as const;
    return spec({
      more: { ...more, task: { container: { image: "db:1", mounts: [data, mount] } } },
    });
  };
  const bind = (source: string, readOnly = false) =>
    ({ type: "BIND", source, target: "/b", readOnly }) as const;
  const deploy = async (given: ServiceSpecInput) => (await cluster.deploy("db", given)).join("\n");
  const setManagers = async (ids: readonly string[]) => {
    const { managerStatus } = aNode({ managerStatus: { reachability: "REACHABLE" } });
    for (const id of all) {
      await cluster.changeNode(id, (node) =>
        ids.includes(id)
          ? { ...node, role: "MANAGER", managerStatus }
          : { ...node, role: "WORKER", managerStatus: null },
      );
    }
  };
  const reportPath = async (path: string, kindOn: (id: string) => PathKind) => {
    for (const id of all) {
      const hostPaths = { round: "", answers: [{ path, kind: kindOn(id) }] };
      await cluster.changeInventory(id, () => ({ hostPaths }));
    }
  };
  /** Records a lease and a backup, as the node and the leader would. */
  const protect = (ageMs = 0) =>
    cluster.memory.store.update((tx) => {
      const home = must(volume().home, "the home");
      const at = toTimestamp(cluster.memory.clock.now() - ageMs);
      const restorePoint = {
        snapshotId: "b",
        dataId: home.copyId,
        groupId: "",
        at,
        capturedAt: at,
      };
      tx.update("volume", {
        ...volume(),
        home: { ...home, lease: { restoreAfterMs: 600_000, managerSets: [{ nodeIds: all }] } },
        backups: { ...noBackups, lastAt: at, restorePoint },
      });
    });
  const check = (node = homeId()) => {
    const steps = forecastSteps(
      cluster.view,
      { node, sites: new Map() },
      cluster.memory.clock.now(),
    );
    const { quorum, pauses, volumes, restorePolicies } = must(resultOf(steps).nodes[0], "a node");
    const loss = [quorum, ...pauses, ...volumes].flatMap((it) => it?.risk?.text ?? []).join("\n");
    return { loss, findings: restorePolicies.map(({ text }) => text).join("\n") };
  };
  const decisionAfterLoss = async () => {
    await protect();
    await cluster.changeNode(homeId(), withState("DOWN"));
    await cluster.settle(200);
    const outlook = restoreOutlookOf(cluster.view, volume());
    return outlook.kind === "blocked" ? outlook.reason : outlook.kind;
  };

  beforeEach(async () => {
    cluster = new VolumeCluster();
    const { repository } = aCluster({ repository: { id: "r", spec: { location: "/r" } } });
    await cluster.memory.store.update((tx) => {
      if (repository) tx.update("cluster", { ...must(tx.cluster(), "the cluster"), repository });
    });
    await setManagers(all);
    cluster.start();
  });
  afterEach(() => cluster.stop());

  it("causes no warning in a sound setup, and its service is forecast to come back", async () => {
    assert.equal(await deploy(spec()), "");
    assert.equal(await deploy(spec({ image: "db:2" })), "");
    assert.match(check().loss, /db stays down.*\n.*Skep does not restore it, because/);
    await protect();
    const { loss, findings } = check();
    assert.match(loss, /db comes back by itself after 10m.*\n.*restores it on node n\d after 10m/);
    assert.equal(findings, "");
    await protect(2 * 3_600_000);
    assert.match(check().loss, /db stays down.*\n.*would lose up to 2h/);
  });

  const withLabels = (labels: Record<string, string>) => spec({ labels });
  const cases: Record<string, [given: ServiceSpecInput, want: RegExp]> = {
    "no other node": [spec({ constraints: ["node.id==n2"] }), /because no other node fits/],
    "a long schedule": [
      withLabels({ ...policy, "skep.backup": "@daily" }),
      /up to 24h0m0s apart, and its max-loss is 1h/,
    ],
    "the default schedule": [
      withLabels({ "skep.backup.restore-after": "1m" }),
      /up to 24h0m0s apart/,
    ],
    "max-loss alone": [
      withLabels({ "skep.backup.max-loss": "1m" }),
      /no effect without restore-after/,
    ],
    "an uncovered volume": [
      withMount({ type: "VOLUME", source: "conf", target: "/c", readOnly: true }),
      /volume conf, which is mounted with data, would not be restored/,
    ],
    "a host path": [withMount(bind("/srv/wal")), /writes to the host path \/srv\/wal/],
    "a global service": [spec({ more: { replicated: null, global: {} } }), /cannot be backed up/],
  };
  for (const [name, [given, want]] of Object.entries(cases)) {
    it(`is warned of by the first deploy and by the check, with ${name}`, async () => {
      assert.match(await deploy(given), want);
      assert.match(all.map((id) => check(id).findings).join(), want);
    });
  }

  it("is warned of once for volumes that are restored together", async () => {
    const warnings = await cluster.deploy(
      "db",
      spec({ volumes: ["data", "wal"], constraints: ["node.id==n2"] }),
    );
    assert.equal(warnings.length, 1);
    assert.match(warnings.join(), /^volumes data.*wal would not be restored/);
  });

  it("causes no warning for two volumes that are written together", async () => {
    assert.equal(await deploy(spec({ volumes: ["data", "wal"] })), "");
  });

  it("is warned of without a repository", async () => {
    await cluster.memory.store.update((tx) => {
      const { repository: _repository, ...rest } = must(tx.cluster(), "the cluster");
      tx.update("cluster", rest);
    });
    assert.match(
      await deploy(spec()),
      /restored automatically, because the swarm has no repository/,
    );
  });

  it("is warned of if a built image has got no second copy", async () => {
    await cluster.addCopy("n1", "data");
    await cluster.changeNode("n1", (held) => {
      const { images = null } = node("m1", [made("sha256:a", 1)]).description ?? {};
      return { ...held, description: { ...must(held.description, "the description"), images } };
    });
    assert.equal(await deploy(spec({ image: "app:1" })), "");
    const want = /because image app:1 of db is on no other host/;
    assert.match(await deploy(spec({ image: "app:1", constraints: ["node.id!=n3"] })), want);
    await protect();
    assert.match(check().findings, want);
    assert.match(check().loss, /db stays down/);
  });

  it("is warned of on the only manager", async () => {
    await setManagers(["n1"]);
    await cluster.addCopy("n1", "data");
    const want =
      /^volume data would not .* loss of node n1 would leave the swarm without a leader[^\n]*$/;
    assert.match(await deploy(spec()), want);
    assert.match(check().findings, want);
    assert.match(check().loss, /does not restore it, because the swarm has no leader/);
  });

  it("is said once to depend on the only manager, if that is on another host", async () => {
    await setManagers(["n1"]);
    const constraints = ["node.id!=n1"];
    assert.match(
      await deploy(spec({ constraints })),
      /^while the host of manager n1 is down[^\n]*promote[^\n]*$/,
    );
    assert.equal(await deploy(spec({ constraints, image: "db:2" })), "");
    assert.match(check("n1").loss, /services with restore-after stop \(db\)/);
  });

  const paths: Record<string, [ServiceSpecInput, home: PathKind, others: PathKind, want: RegExp]> =
    {
      "is refused for written local files": [
        withMount(bind("/srv/x")),
        "PATH_LOCAL",
        "PATH_LOCAL",
        /which has no backup/,
      ],
      "is refused if the others lack a file": [
        withMount(bind("/srv/x", true)),
        "PATH_LOCAL",
        "PATH_MISSING",
        /lacks the host path/,
      ],
      "accepts a file that all nodes have": [
        withMount(bind("/srv/x", true)),
        "PATH_LOCAL",
        "PATH_LOCAL",
        /^waiting$/,
      ],
      "accepts a share": [withMount(bind("/srv/x")), "PATH_SHARED", "PATH_SHARED", /^waiting$/],
      "accepts files that may be lost": [
        withMount(bind("/srv/x"), { annotations: { labels: { "skep.host-paths": "free" } } }),
        "PATH_LOCAL",
        "PATH_LOCAL",
        /^waiting$/,
      ],
    };
  for (const [name, [given, home, others, want]] of Object.entries(paths)) {
    it(`agrees with the restore, which ${name}`, async () => {
      await deploy(given);
      assert.deepEqual(watchedPaths(cluster.view), ["/srv/x"]);
      await reportPath("/srv/x", (id) => (id === homeId() ? home : others));
      const { findings } = check();
      const decision = await decisionAfterLoss();
      assert.match(decision, want);
      assert.equal(findings.split(", because ")[1] ?? "waiting", decision);
    });
  }

  it("leaves the removal of backups to the leader", async () => {
    await deploy(withLabels({ ...policy, "skep.backup.keep": "1" }));
    await protect();
    const run = { id: "run", nodeId: homeId(), copyId: "" };
    const running = { ...volume(), backups: { ...noBackups, run } };
    assert.equal(backupCommandFor(cluster.view, running, homeId()).backup?.keep, "");
  });

  it("comes from `volume create`", async () => {
    await cluster.addCopy("n1", "data", { labels: policy });
    await deploy(withLabels({}));
    assert.equal(restorePolicyOf(cluster.view, volume())?.restoreAfterMs, 600_000);
    await deploy(withLabels({ "skep.backup.restore-after": "off" }));
    assert.equal(restorePolicyOf(cluster.view, volume()), undefined);
  });

  it("ends with a deploy, although the copy still has the labels of its first mount", async () => {
    await cluster.addCopy("n1", "data", { labels: { ...stack("shop"), ...policy } });
    const more = { annotations: { labels: stack("shop") } };
    await deploy(spec({ labels: { ...stack("shop"), ...policy }, more }));
    assert.ok(restorePolicyOf(cluster.view, volume()));
    await deploy(spec({ labels: stack("shop"), more }));
    assert.equal(restorePolicyOf(cluster.view, volume()), undefined);
  });

  it("cannot be set by another stack", async () => {
    await deploy(spec({ labels: stack("shop"), more: { annotations: { labels: stack("shop") } } }));
    const more = { annotations: { labels: stack("other") } };
    const warnings = await cluster.deploy("reader", spec({ volumes: ["data", "own"], more }));
    assert.match(warnings.join(), /this mount cannot set .*skep.backup.restore-after/);
    assert.equal(restorePolicyOf(cluster.view, volume()), undefined);
  });
});
