import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { docker, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { dockerNote, hasDocker } from "../../support/programs/docker-on-path.ts";
import { until } from "../../support/until.ts";

const image = "skep-test";

const cases: { name: string; folderOf: (host: TestHost) => string }[] = [
  {
    // On Debian /var/run is a link to /run.
    name: "behind symbolic links",
    folderOf: ({ stateDir }) => {
      mkdirSync(join(stateDir, "real"));
      symlinkSync("real", join(stateDir, "link"));
      return join(stateDir, "link");
    },
  },
  {
    name: "with paths of 100 characters",
    folderOf: ({ stateDir }) => join(stateDir, "long-".repeat(20)).slice(0, 98),
  },
];

for (const { name, folderOf } of cases) {
  describe(`a daemon with its folders ${name}${dockerNote}`, function () {
    this.timeout(60_000);
    let network: TestNetwork;
    let daemon: TestDaemon;

    before(async function () {
      if (!hasDocker) this.skip();
      network = await createHosts(1);
      const host = must(network.hosts[0], "the host");
      const folder = folderOf(host);
      const args = ["--exec-root", join(folder, "x"), "--data-root", join(folder, "d")];
      daemon = new TestDaemon(host, "skepd", args);
      await daemon.start();
      const archive = join(host.stateDir, "image.tar");
      writeFileSync(archive, await buildTestImage());
      await skep(daemon, "image", "load", "-i", archive);
    });
    after(() => network?.destroy());

    const run = (...args: string[]): Promise<string> => docker(daemon, ...args);

    it("runs a container with a terminal", async () => {
      const args = ["-H", `unix://${daemon.socket}`, "run", "-i", "--rm", image, "cat"];
      const { stdout, stderr } = await tryCommand("docker", args, { input: "hello\n" });
      assert.equal(stdout, "hello\n", stderr);
    });

    it("attaches, runs further commands and shows logs, also after a restart of the daemon", async () => {
      const script = "while read line; do echo got $line; done";
      await run(
        "run",
        "-d",
        "-i",
        "--name",
        "echo",
        "-v",
        "store:/data",
        image,
        "sh",
        "-c",
        script,
      );
      const pid = await run("inspect", "-f", "{{.State.Pid}}", "echo");
      const check = async (word: string): Promise<void> => {
        const attached = spawn("docker", ["-H", `unix://${daemon.socket}`, "attach", "echo"]);
        attached.stdin.write(`${word}\n`);
        await until(`an answer to "${word}"`, 10_000, async () =>
          (await run("logs", "echo")).includes(`got ${word}`),
        );
        attached.kill("SIGKILL");
        await run("exec", "echo", "sh", "-c", `echo ${word} >> /data/words`);
      };
      await check("before");
      await daemon.stop();
      await daemon.start();
      assert.equal(await run("inspect", "-f", "{{.State.Pid}}", "echo"), pid);
      await check("after");
      assert.equal(await run("exec", "echo", "cat", "/data/words"), "before\nafter\n");
      await run("rm", "-f", "echo");
    });
  });
}
