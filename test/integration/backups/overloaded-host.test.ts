import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tryCommand } from "../../../src/base/command.ts";
import { jailsPerPass } from "../../../src/platform/storage/worker/rsync/pass.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { backupEnded, backupStatusOf } from "../../support/volumes/backup-cluster.ts";

/** At ordinary priority, the last pass takes about 5 s beside this many busy processes. */
const competitors = 30;

describe("a backup on an overloaded host", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  const run = (line: string, ...more: string[]) => skep(cluster.first, ...line.split(" "), ...more);
  // The load is kept on one CPU, which the daemon must share with it.
  const cpu = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1];
  const at = (name: string) => join(cluster.first.host.stateDir, name);
  const onOneCpu = ["--cpu-list", cpu ?? "0"];

  before(async function () {
    if ((await tryCommand("chrt", ["--rr", "1", "true"])).exitCode !== 0) this.skip();
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    await cluster.first.stop();
    // Each jail of a pass begins with setpriv, so this one records their scheduling policies. restic uses it too.
    const { PATH } = process.env;
    const recorder = `#!/bin/sh\ncase "$*" in *" --net sh "*) chrt --pid $$ >> ${at("policies")};; esac\nPATH=${PATH} exec setpriv "$@"\n`;
    mkdirSync(at("bin"));
    writeFileSync(at("bin/setpriv"), recorder, { mode: 0o755 });
    await cluster.first.start(["env", `PATH=${at("bin")}:${PATH}`, "taskset", ...onOneCpu]);
    await until("a leader", 60_000, () => run("node ls").then(Boolean, () => false));
    writeFileSync(at("password"), "password");
    await run(`secret create restic ${at("password")}`);
    await run(`swarm repository set ${at("repository")} --password-secret=restic`);
    await run(
      `service create --name=web --replicas=2 --stop-grace-period=0s --mount=src=data,dst=/data ${scriptImage.tag} sh -c`,
      "while :; do echo >> /data/file; sleep 1; done",
    );
  });
  after(() => cluster?.destroy());

  it("succeeds, and runs only the pass in its pause ahead of the load", async () => {
    const phase = async () => (await backupStatusOf(cluster.first))?.Running?.Phase;
    await until("the request", 60_000, () =>
      run("volume backup -d data").then(
        () => true,
        () => false,
      ),
    );
    await until("the copy begins", 60_000, async () => (await phase()) === "copying", 20);
    const loop = [...onOneCpu, "timeout", "200", "sh", "-c", "while :; do :; done"];
    const busy = Array.from({ length: competitors }, () =>
      cluster.first.host.spawn("taskset", loop, { stdio: "ignore", detached: true }),
    );
    try {
      await until("the copy ends", 200_000, async () => (await phase()) !== "copying", 500);
    } finally {
      for (const child of busy) child.kill();
    }
    assert.equal((await backupEnded(cluster.first, cluster.first)).Error, "");
    const policies: string[] = readFileSync(at("policies"), "utf8").match(/SCHED_\w+/g) ?? [];
    const lastPass = policies.slice(
      policies.indexOf("SCHED_RR"),
      policies.lastIndexOf("SCHED_RR") + 1,
    );
    assert.deepEqual(lastPass, Array(jailsPerPass).fill("SCHED_RR"), policies.join());
    assert.equal(policies[0], "SCHED_OTHER");
  });
});
