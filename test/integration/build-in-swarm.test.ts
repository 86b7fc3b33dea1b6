import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { mount, unmount } from "../../src/base/kernel/linux.ts";
import { postBuild } from "../support/build-client.ts";
import { getJson, TestCluster } from "../support/test-cluster.ts";
import type { TestDaemon } from "../support/test-daemon.ts";
import { until } from "../support/until.ts";

const copyData = ["FROM scratch", "COPY data /"];

describe("builds in a swarm", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;

  before(async () => {
    const daemonArgs = ["--build-cache-size", "3MB"];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [], daemonArgs });
    manager = cluster.first;
    worker = must(cluster.workers[0], "the worker");
  });
  after(() => cluster?.destroy());

  async function makeBase(daemon: TestDaemon, t: string, data: string): Promise<string> {
    const { id, error } = await postBuild(daemon, copyData, { files: { data }, query: { t } });
    assert.equal(error, "");
    await until("the leader to know the tag", 30_000, async () =>
      JSON.stringify(await manager.api("GET", `/distribution/${t}/json`)).includes(id),
    );
    return id;
  }

  it("leaves nothing in an image store that fills up, and empties a cache above its limit", async () => {
    const inData = (path: string): string => join(worker.host.stateDir, "d", path);
    const stored = () =>
      ["blobs", "outlines", "l", "tmp"].flatMap((name) => readdirSync(inData(`image/${name}`)));
    const files = { data: randomBytes(2_000_000).toString("hex") };
    for (const full of [inData("image/tmp"), inData("image/l")]) {
      mount("tmpfs", full, "tmpfs", 0, "size=1m");
      try {
        assert.match(
          (await postBuild(worker, copyData, { files })).error,
          /no space left on device/,
        );
        await until("the space to come back", 30_000, () => stored().length === 0);
        assert.deepEqual(await getJson(worker, "/images/json"), []);
      } finally {
        unmount(full);
      }
    }
    assert.equal((await postBuild(worker, copyData, { files })).error, "");
    await until("an empty cache", 30_000, () => !existsSync(inData("build/cache")));
  });

  it("gives a manager the newest base of another node, also with --pull", async () => {
    const tag = "127.0.0.1:1/base:1";
    for (const pull of ["1", "0"]) {
      const id = await makeBase(worker, tag, pull);
      const outcome = await postBuild(manager, [`FROM ${tag}`], { query: { pull } });
      assert.equal(outcome.id, id, outcome.error);
    }
  });

  it("tells a worker that a base is on another node, and asks the registry only for other names", async () => {
    await makeBase(manager, "127.0.0.1:1/own:1", "own");
    const { error } = await postBuild(worker, ["FROM 127.0.0.1:1/own:1"]);
    assert.match(error, /^Dockerfile line 1: .* was made on another node.*on a manager/);
    assert.match((await postBuild(worker, ["FROM 127.0.0.1:1/other"])).output, /^Pulling/);
  });
});
