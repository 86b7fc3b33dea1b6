import assert from "node:assert/strict";
import { createReadStream, readdirSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { ImageSummaryJson } from "../../../src/api/wire/image.ts";
import { readBackup } from "../../../src/manager/recovery/backup.ts";
import { SharingCodec } from "../../../src/store/sharing-codec.ts";
import { readSnapshot } from "../../../src/store/snapshot.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const [lanes, copiesPerLane] = [10, 5];

const compose = `x-skep-accept: ["share:shared"]
services:
  web:
    build: .
    command: sh -c 'echo row >/data/rows; exec httpd -f -p 80'
    stop_signal: SIGKILL
    routes: ["\${COMPOSE_PROJECT_NAME}.test:80"]
    volumes: [data:/data, shared:/shared]
    secrets: [key]
    deploy: { update_config: { monitor: 1ms } }
volumes:
  data:
  shared: { external: true }
secrets:
  key: { file: name }
`;

describe("50 copies that come and expire", function () {
  this.timeout(900_000);
  let cluster: TestCluster;

  before(async () => {
    const images = [{ tag: "base:1" }];
    cluster = await TestCluster.create({ managers: 1, images, daemonArgs: ["--gc-age=1s"] });
    await cluster.heartbeatEvery("2s");
    await skep(cluster.first, "volume", "create", "shared");
  });
  after(() => cluster?.destroy());

  // A copy either has an image of its own, or gives its tag to the one that production has too.
  const project = (name: string, hasOwnImage = false) =>
    new DeployProject(cluster.first, name, {
      "compose.yaml": compose,
      Dockerfile: `FROM base:1\n${hasOwnImage ? "COPY name /name\n" : ""}`,
      name,
    });

  // A backup has every table, also those that the API does not list.
  async function storedObjects(): Promise<Set<string>> {
    const file = join(cluster.first.host.stateDir, "backup");
    for (const path of [file, `${file}.key`]) rmSync(path, { force: true });
    await skep(cluster.first, "swarm", "backup", file, "--key-file", `${file}.key`);
    const { snapshot } = await readBackup(
      createReadStream(file),
      readFileSync(`${file}.key`, "utf8"),
    );
    const objects = new Set<string>();
    await readSnapshot(
      snapshot,
      (table, { id }) => objects.add(`${table} ${id}`),
      new SharingCodec(),
    );
    return objects;
  }

  async function state() {
    const daemon = cluster.first;
    const root = join(daemon.host.stateDir, "d");
    const images = await getJson<ImageSummaryJson[]>(daemon, "/images/json");
    // The history, the events, and the logs of Raft and of removed tasks, have limits of their own. The node writes two small records of volumes later.
    const files = readdirSync(root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => relative(root, join(parentPath, name)))
      .filter(
        (path) =>
          !/^swarm\/(raft|history)\/|^container-events|logs\/|^volumes\/(\.removed|\w+\/generation)$/.test(
            path,
          ),
      );
    return {
      objects: await storedObjects(),
      images: images.map(({ RepoTags }) => new Set(RepoTags)),
      files: new Set(files),
    };
  }

  it("leave objects, certificates, images and the disk as they were", async () => {
    const production = project("shop");
    await production.skep("deploy");
    assert.match(await production.skep("deploy --expires 1s", 1), /only a new stack can get one/);
    await production.skep("system prune --force");
    const before = await state();
    assert.ok(before.objects.has("certificate shop.test"));
    const runLane = async (_: unknown, lane: number) => {
      for (let at = 0; at < copiesPerLane; at += 1) {
        const output = await project(`shop-pr-${lane}${at}`, at > 0).skep("deploy --expires 10s");
        assert.match(output, /expires 10s after this deploy/);
      }
    };
    await Promise.all(Array.from({ length: lanes }, runLane));
    await until(
      "the last expiry",
      300_000,
      async () => (await getJson<unknown[]>(cluster.first, "/expiries")).length === 0,
      1_000,
    );
    const isBack = async () => isDeepStrictEqual(await state().catch(() => {}), before);
    await until("the former state", 120_000, isBack, 2_000).catch(async () =>
      assert.deepEqual(await state(), before),
    );
  });
});
