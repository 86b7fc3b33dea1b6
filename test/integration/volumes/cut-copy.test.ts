import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { packTar } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

describe("a copy into a volume whose daemon ends", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;
  let archive: Buffer;
  let folder: string;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [scriptImage] });
    daemon = must(cluster.managers[0], "a manager");
    await skep(
      daemon,
      "service",
      "create",
      "--name",
      "db",
      "--mount",
      "src=data,dst=/data",
      scriptImage.tag,
      "sleep",
      "1000",
    );
    folder = (await skep(daemon, "volume", "inspect", "-f", "{{.Mountpoint}}", "data")).trim();
    const names = Array.from({ length: 900 }, (_, at) => `${at % 10}/${at}`);
    archive = await packTar(names.map((name) => ({ name, content: name })));
  });

  after(() => cluster?.destroy());

  const temporaryFiles = () =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((path) =>
      basename(path).startsWith(".skep-"),
    );

  function startCopy() {
    const args = ["-H", `unix://${daemon.socket}`, "volume", "cp", "-", "data:/"];
    const client = spawn(join(daemon.build, "bin/skep"), args, {
      stdio: ["pipe", "ignore", "ignore"],
    });
    client.stdin.on("error", () => {}); // The client ends with its daemon.
    return { stdin: client.stdin, exited: once(client, "exit") };
  }

  async function cutCopy(signal: NodeJS.Signals): Promise<void> {
    const { stdin, exited } = startCopy();
    // The input never pauses for long enough to commit the batch.
    const feed = async () => {
      for (let at = 0; at < archive.length && !stdin.destroyed; at += 1_024) {
        stdin.write(archive.subarray(at, at + 1_024));
        await delay(30);
      }
    };
    const fed = feed();
    await until("a batch", 30_000, async () => temporaryFiles().length > 20);
    await daemon.stop(signal);
    stdin.destroy();
    await Promise.all([fed, exited]);
  }

  it("leaves no temporary files after a stop", async () => {
    await cutCopy("SIGTERM");
    assert.deepEqual(temporaryFiles(), []);
  });

  it("leaves none after a crash, once it is repeated", async () => {
    await daemon.start();
    await cluster.converged("db", 1);
    await cutCopy("SIGKILL");
    assert.notDeepEqual(temporaryFiles(), []);
    await daemon.start();
    await until("a whole copy", 60_000, async () => {
      const { stdin, exited } = startCopy();
      stdin.end(archive);
      return (await exited)[0] === 0;
    });
    assert.deepEqual(temporaryFiles(), []);
  });
});
