import assert from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const timeoutMs = 120_000;
const names = ["top", "below", "bound"];

const fileWith = (mountPoint: string) => `
x-base: &base { image: skep-test, command: "sh -c 'echo start >>/data/log; sleep 9999'", stop_signal: SIGKILL }
services:
  top: { <<: *base, volumes: ["${mountPoint}:/data"] }
  below: { <<: *base, volumes: ["${mountPoint}/below:/data"] }
  bound: { <<: *base, volumes: ["bound:/data"] }
volumes:
  bound: { driver_opts: { type: none, o: bind, device: ${mountPoint}/bound } }
`;

for (const version of ["0.5.0", undefined] as const) {
  describe(`services that ${version ?? "this version"} has started on a disk of the host`, function () {
    this.timeout(600_000);
    let cluster: TestCluster;
    let shop: DeployProject;
    let [disk, mountPoint] = ["", ""];

    const untilStarts = (folder: string, count: number) =>
      until(`${count} starts`, timeoutMs, async () => {
        const logs = ["", "below", "bound"].map((name) => join(folder, name, "log"));
        const texts = await Promise.all(logs.map((path) => readFile(path, "utf8").catch(() => "")));
        return texts.every((text) => text === "start\n".repeat(count));
      });

    /** Resolves with the files that the waiting tasks advise to delete. */
    async function restartWithoutDisk(): Promise<string[]> {
      await shop.skep("stack stop shop");
      await runCommand("umount", [mountPoint]);
      await shop.skep("stack start --detach shop");
      const files: string[] = [];
      for (const name of names) {
        const note = /waiting for \S+ to be mounted.* delete (\S+)/;
        const look = async () =>
          note.exec(await shop.skep(`service ps --no-trunc shop_${name}`))?.[1];
        files.push(await until(`the wait of ${name}`, timeoutMs, look, 1_000));
      }
      assert.deepEqual(readdirSync(mountPoint, { recursive: true }), ["bound"]);
      return files;
    }

    before(async () => {
      const build = version ? await releasedBuild(version) : projectRoot;
      cluster = await TestCluster.create({ managers: 1, images: [{}], build });
      const { stateDir } = cluster.first.host;
      [disk, mountPoint] = [join(stateDir, "disk"), join(stateDir, "mnt")];
      for (const folder of [disk, mountPoint])
        mkdirSync(join(folder, "bound"), { recursive: true });
      await runCommand("mount", ["--bind", disk, mountPoint]);
      shop = new DeployProject(cluster.first, "shop", { "compose.yaml": fileWith(mountPoint) });
      await shop.skep("deploy --resolve-image never");
      await untilStarts(disk, 1);
      if (version) await upgradeStopped(cluster);
    });
    after(() => cluster?.destroy());

    it("wait until the disk is mounted again", async () => {
      await restartWithoutDisk();
      await runCommand("mount", ["--bind", disk, mountPoint]);
      await untilStarts(disk, 2);
    });

    it("go on without it if the user follows the advice", async () => {
      for (const file of await restartWithoutDisk()) rmSync(file);
      await untilStarts(mountPoint, 1);
    });
  });
}
