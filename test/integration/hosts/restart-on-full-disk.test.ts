import assert from "node:assert/strict";
import { once } from "node:events";
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  formSwarm,
  removeService,
  untilTasks,
  waitTimeoutMs,
} from "../../support/cluster/troubled-nodes.ts";
import { until } from "../../support/until.ts";

const keepFull = (path: string) => `for i in $(seq 600); do cat /dev/zero >>${path}; sleep 1; done`;
const cases = {
  "stop-first": [keepFull("/junk")],
  "start-first": [keepFull("/junk"), "--update-order=start-first"],
  "a global service": [keepFull("/junk"), "--mode=global"],
  "a port of the host": [keepFull("/junk"), "--publish=mode=host,published=8080,target=80"],
  "empty files that take all inodes": ["seq 9000 | xargs touch"],
} as const;

describe("a restart of the task that has filled the only host's disk", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let daemon: TestDaemon;

  const disk = () => join(daemon.host.stateDir, "d");
  function freeShare(): number {
    const { bavail, blocks, ffree, files } = statfsSync(disk());
    return Math.min(bavail / blocks, ffree / files);
  }

  async function fill(script: string, flags: readonly string[]): Promise<void> {
    const create = "service create -d --name filler --stop-signal KILL --update-monitor 1s";
    const program = `trap '${script}' USR1; exec 2>&-; for i in $(seq 600); do sleep 1; done`;
    await skep(daemon, ...create.split(" "), ...flags, "skep-test:latest", "sh", "-c", program);
    await untilTasks(daemon, "filler", 1);
    await skep(daemon, "service", "exec", "filler", "kill", "-USR1", "1");
    await until("a full disk", waitTimeoutMs, () => freeShare() < 0.001);
  }

  before(async () => {
    network = await createHosts(1);
    daemon = new TestDaemon(must(network.hosts[0], "the host"));
    const options = "size=200m,nr_inodes=5000,X-mount.mkdir";
    await runCommand("mount", ["-t", "tmpfs", "-o", options, "small", disk()]);
    await daemon.start();
    await formSwarm(daemon);
  });
  afterEach(() => removeService(daemon, "filler"));
  after(() => network?.destroy());

  for (const [name, [script, ...flags]] of Object.entries(cases)) {
    it(`frees it: ${name}`, async () => {
      await fill(script, flags);
      await skep(daemon, "service", "restart", "filler");
      await until("the room", waitTimeoutMs, () => freeShare() > 0.4);
      await skep(daemon, "service", "exec", "filler", "touch", "/new");
    });
  }

  it("frees it while another mount namespace has a copy of the task's mounts", async () => {
    await fill(keepFull("/junk"), []);
    // It lets go of the mounts of other tests.
    const others = `findmnt -lno TARGET | grep -E '^/(tmp|run)/' | grep -vF ${daemon.host.name} | xargs -r umount -ln`;
    const script = `${others}; echo; exec sleep 300`;
    const holder = daemon.host.spawn("unshare", ["--mount", "sh", "-c", script]);
    await once(must(holder.stdout, "its output"), "data");
    await skep(daemon, "service", "restart", "--detach", "filler");
    await until("the room", waitTimeoutMs, () => freeShare() > 0.4).finally(() => holder.kill());
  });

  it("frees it of a deleted file that is still open, which system df counts", async () => {
    await fill("exec 3>/junk; rm /junk; cat /dev/zero >&3", []);
    assert.match(await skep(daemon, "system", "df", "--verbose"), /filler\S+ +1\d\dMB/);
    await skep(daemon, "service", "restart", "filler");
    await until("the room", waitTimeoutMs, () => freeShare() > 0.4);
  });

  it("is not made for a job that ends well on the full disk", async () => {
    const create = "service create -d --name filler --mode replicated-job skep-test:latest sh -c";
    await skep(daemon, ...create.split(" "), "cat /dev/zero >/junk; true");
    await untilTasks(daemon, "filler", 1, ({ Status }) => Status.State === "complete");
    assert.equal((await untilTasks(daemon, "filler", 1, () => true)).length, 1);
  });

  it("leaves the task running if its volume has the files, since no other could start", async () => {
    await fill(keepFull("/data/junk"), ["--mount=source=data,target=/data"]);
    const [old] = await untilTasks(daemon, "filler", 1);
    await skep(daemon, "service", "restart", "--detach", "filler");
    await untilTasks(daemon, "filler", 2, ({ Status }) => Status.State === "rejected");
    const [now] = await untilTasks(daemon, "filler", 1);
    assert.deepEqual([now?.ID, now?.DesiredState], [old?.ID, "running"]);
  });
});
