import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { cgroupFolder } from "../../../src/runtime/cgroups/cgroup-paths.ts";
import { readHostInfo } from "../../../src/runtime/host-info.ts";
import { limitMachine } from "../../support/cluster/small-machine.ts";
import { getJson, nodesOf } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  call,
  createService,
  formSwarm,
  removeService,
  untilTasks,
  waitTimeoutMs,
} from "../../support/cluster/troubled-nodes.ts";
import { until } from "../../support/until.ts";

// The test host's cgroup stands in for a small machine. It holds the daemon, and beside it the containers.

const miB = 1024 ** 2;
const { cgroupVersion, capabilities } = await readHostInfo();
const isV2 = cgroupVersion === "v2";

describe("tasks without limits on a small machine", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let daemon: TestDaemon;

  before(async () => {
    network = await createHosts(1);
    const host = must(network.hosts[0], "a host");
    const reserve = ["--system-reserved-memory", "384m", "--system-reserved-cpus", "0.25"];
    daemon = new TestDaemon(host, "skepd", [
      "--cgroup-parent",
      `${host.cgroup}/containers`,
      ...reserve,
    ]);
    await daemon.start(limitMachine(host, { pids: 250, memoryBytes: 512 * miB }));
    await formSwarm(daemon);
    await createService(daemon, "quiet");
  });

  after(async () => {
    await network?.destroy();
  });

  // Effect of dockerd: system-reserved-memory, system-reserved-cpus
  it("offers tasks only what the system does not keep", async () => {
    const [node] = await nodesOf(daemon);
    const { MemoryBytes, NanoCPUs } = node?.Description.Resources ?? {};
    assert.deepEqual(
      [MemoryBytes, NanoCPUs],
      [totalmem() - 384 * miB, (cpus().length - 0.25) * 1e9],
    );
  });

  const canProtect = capabilities.has("CAP_SYS_RESOURCE");
  it(`protects the daemon and conmon, but no container${canProtect ? "" : " (skipped: no CAP_SYS_RESOURCE)"}`, async function () {
    if (!canProtect) this.skip();
    const [task] = await untilTasks(daemon, "quiet", 1);
    const pid = task?.Status.ContainerStatus?.PID;
    const conmon = /PPid:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
    const scoreOf = (one: unknown) => Number(readFileSync(`/proc/${one}/oom_score_adj`, "utf8"));
    assert.deepEqual([scoreOf(daemon.pid), scoreOf(conmon) <= -999, scoreOf(pid)], [-999, true, 0]);
  });

  it("starts other tasks beside a fork bomb, and removes several of them", async () => {
    // The inner shell ends when it cannot fork, and its children stay.
    const script =
      "sh -c 'for i in $(seq 400); do sleep 600 & done' 2>&1; echo full; exec sleep 600";
    const refusedForks = async (name: string) => {
      const [task] = await untilTasks(daemon, name, 1);
      const logs = `/containers/${task?.Status.ContainerStatus?.ContainerID}/logs?stdout=1&stderr=1`;
      await until("the end of the forks", waitTimeoutMs, async () =>
        /can't fork.*full/s.test(String(await call(daemon, "GET", logs))),
      );
    };
    await createService(daemon, "bomb", { script });
    await refusedForks("bomb");
    await createService(daemon, "second", { script });
    await refusedForks("second");
    const report = JSON.stringify(await getJson(daemon, "/system/doctor"));
    assert.match(report, /out of process ids in the cgroup \S+\/containers/);
    assert.doesNotMatch(report, /not installed|boot a kernel/);
    await Promise.all([removeService(daemon, "bomb"), removeService(daemon, "second")]);
  });

  it("loses only the task that leaks, although its processes are each smaller than the daemon", async () => {
    const pid = daemon.pid;
    const hog = "dd if=/dev/zero bs=40M count=1 | sleep 600";
    await createService(daemon, "leak", { script: `for i in $(seq 14); do ${hog} & done; wait` });
    const read = (cgroup: string) => {
      const folder = cgroupFolder(cgroupVersion, "memory", `${daemon.host.cgroup}/${cgroup}`);
      const text = readFileSync(
        join(folder, isV2 ? "memory.events" : "memory.oom_control"),
        "utf8",
      );
      return Number(/^oom_kill (\d+)/m.exec(text)?.[1]);
    };
    const [task] = await untilTasks(daemon, "leak", 1);
    const id = task?.Status.ContainerStatus?.ContainerID;
    await until("kills in the task", waitTimeoutMs, () => read(`containers/${id}`) >= 10);
    await removeService(daemon, "leak");
    assert.deepEqual([daemon.pid, read("system")], [pid, 0]);
    const [quiet] = await untilTasks(daemon, "quiet", 1);
    await call(daemon, "POST", `/containers/${quiet?.Status.ContainerStatus?.ContainerID}/kill`);
    const [killed] = await untilTasks(
      daemon,
      "quiet",
      1,
      ({ Status }) => Status.State === "failed",
    );
    assert.doesNotMatch(killed?.Status.Err ?? "", /out of memory/);
  });
});
