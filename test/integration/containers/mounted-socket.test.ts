import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { docker, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

describe("the API's socket in a container", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    const build = await releasedBuild("0.2.0");
    cluster = await TestCluster.create({
      managers: 0,
      spares: 1,
      images: [{ tag: "idle:1" }],
      build,
    });
    daemon = must(cluster.spares[0], "the daemon");
  });
  after(async () => await cluster?.destroy());

  const run = (name: string, ...flags: string[]) =>
    docker(daemon, "run", "-d", "--name", name, ...flags, "idle:1", "sleep", "600");
  const pidOf = async (name: string) =>
    (await docker(daemon, "inspect", "-f", "{{.State.Pid}}", name)).trim();

  async function untilAnswers(name: string, path: string): Promise<void> {
    await until(
      `an answer in ${name}`,
      60_000,
      async () => {
        const socket = `/proc/${await pidOf(name)}/root${path}`;
        const { stdout } = await tryCommand("curl", [
          "-s",
          "--unix-socket",
          socket,
          "http://localhost/_ping",
        ]);
        return stdout === "OK";
      },
      300,
    );
  }

  it("works on after an upgrade and after a crash, and stays read-only", async () => {
    await run("old", "--read-only", "-v", `${daemon.socket}:/api/s.sock:ro`);
    const pid = await pidOf("old");
    await daemon.restartAs(projectRoot);
    await untilAnswers("old", "/api/s.sock");
    await daemon.stop("SIGKILL");
    await daemon.start();
    await untilAnswers("old", "/api/s.sock");
    assert.equal(await pidOf("old"), pid);
    const { stdout } = await runCommand("grep", [" /api/s.sock ", `/proc/${pid}/mountinfo`]);
    assert.match(stdout, /^.* \/api\/s.sock ro,.*\n$/);
  });

  it("is there for a container that the daemon starts by itself, as after a boot", async () => {
    await run("early", "--restart", "always", "-v", `${daemon.socket}:/s.sock`);
    const pid = await pidOf("early");
    await daemon.stop();
    process.kill(Number(pid), "SIGKILL");
    await until("the container's end", 30_000, () => !existsSync(`/proc/${pid}`));
    await daemon.start();
    await untilAnswers("early", "/s.sock");
  });

  it("stands in for Docker's, without making anything at that path of the host", async function () {
    if (existsSync("/run/docker.sock")) {
      must(this.test, "the test").title += " (skipped: this machine has Docker's socket)";
      return this.skip();
    }
    await run(
      "public",
      "--mount",
      "type=bind,src=/var/run/docker.sock,dst=/a.sock",
      "--mount",
      "type=bind,src=/run/docker.sock,dst=/b.sock",
    );
    await daemon.restartAs(projectRoot);
    for (const path of ["/a.sock", "/b.sock"]) await untilAnswers("public", path);
    assert.equal(existsSync("/run/docker.sock"), false);
  });
});
