import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import { shellWords } from "../../src/project/values/shell-words.ts";
import { scriptImage } from "../support/cluster/script-service.ts";
import { nodeIdOf, skep, TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { upgradeStopped } from "../support/released/change-version.ts";
import { releasedBuild } from "../support/released/released-build.ts";
import { until } from "../support/until.ts";
import { cutPower, othersThan } from "./host-faults.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const deploy = "deploy --resolve-image never";

/** PostgreSQL has its data and its log in two volumes, and shares its socket with `web`. */
const shopOn = (host: string) => `
x-base: &base
  deploy: { placement: { constraints: [node.hostname==${host}] }, update_config: { monitor: 1s } }
volumes: { data: , wal: , socket: , uploads: }
services:
  db:
    <<: *base
    image: shop-db:1
    user: root
    command:
      - sh
      - -ec
      - |
        chown postgres /wal /run/postgresql
        as="setpriv --reuid postgres --regid postgres --clear-groups"
        [ -e $$PGDATA ] || $$as initdb --no-sync --username shop --waldir /wal/15 --wal-segsize 1
        exec $$as postgres
    healthcheck: { test: pg_isready -U shop -d postgres, interval: 2s, retries: 60 }
    volumes: [data:/var/lib/postgresql/data, wal:/wal, socket:/run/postgresql]
  web:
    <<: *base
    image: ${scriptImage.tag}
    command: sleep 9999
    stop_signal: SIGKILL
    depends_on: { db: { condition: service_healthy } }
    volumes: [uploads:/data, socket:/run/postgresql]
`;

/** Two services share a volume, and the second is updated only when the first is healthy. */
const pairWith = (constraint: string) => `
x-base: &base
  image: ${scriptImage.tag}
  command: sleep 9999
  stop_signal: SIGKILL
  healthcheck: { test: "true", interval: 3s }
  volumes: [data:/data]
  deploy: { placement: { constraints: ["${constraint}"] }, update_config: { monitor: 1s } }
volumes: { data: }
services:
  a: { <<: *base }
  b: { <<: *base, depends_on: { a: { condition: service_healthy } } }
`;

describe("restores of PostgreSQL and the services around it", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let alive: readonly TestDaemon[];

  function inService(service: string, ...command: string[]): Promise<string> {
    const run = async () => {
      const [container] = await cluster.containersOf(service, alive).catch(() => []);
      const result = await container?.daemon.skep("exec", container.id, ...command);
      return result?.exitCode === 0 && (result.stdout.trim() || "nothing");
    };
    return until(`an answer of ${service}`, 180_000, run, 1_000);
  }
  const sql = (text: string) =>
    inService("shop_db", "psql", "-qtAU", "shop", "postgres", "-c", text);
  const markerOf = (service: string) => inService(service, "cat", "/data/marker");
  const mark = (service: string, text: string) =>
    inService(service, "sh", "-c", `echo ${text} > /data/marker`);
  const state = async () => ({
    db: await sql("select marker from t"),
    uploads: await markerOf("shop_web"),
  });
  const listedIn = (text: string) =>
    [...text.matchAll(/volume (\S+) gets the backup of \S+ \(.+ old\)/g)].map(([, id]) => id);
  async function write(text: string): Promise<void> {
    await sql(`update t set marker = '${text}'; checkpoint`);
    await mark("shop_web", text);
  }

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    await shopArchive();
    const build = await releasedBuild("0.6.0");
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage], build });
    alive = cluster.members;
    await loadShopImages(alive);
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": shopOn("h2"),
      password: "secret",
    });
    await shop.skep("secret create restic password");
    await shop.skep(
      `swarm repository set ${cluster.first.host.stateDir}/repository --password-secret restic`,
    );
    await shop.skep(deploy);
    await sql("create table t as select 'saved'::text as marker");
    await write("saved");
    await shop.skep("volume backup shop_data");
    await write("later");
  });
  after(async () => await cluster?.destroy());

  describe("after the upgrade", () => {
    before(() => upgradeStopped(cluster));

    it("changes nothing before the answer", async () => {
      await shop.answer("volume restore shop_uploads", "n");
      assert.doesNotMatch(await shop.skep("volume ls --cluster"), /restoring|set aside/);
    });

    it("restores the uploads, and neither rewinds nor restarts the database", async () => {
      const startedAt = await sql("select pg_postmaster_start_time()");
      assert.match(await shop.skep("volume restore shop_uploads"), /restoring backup .* old\)/);
      assert.deepEqual(await state(), { db: "later", uploads: "saved" });
      assert.equal(await sql("select pg_postmaster_start_time()"), startedAt);
    });

    it("restores data and log from the confirmed backup, although a newer one has arrived", async () => {
      await write("latest");
      const { asked, outcome } = await shop.answer("volume restore shop_data", "y", () =>
        shop.skep("volume backup shop_data"),
      );
      assert.deepEqual(new Set(listedIn(asked)), new Set(["shop_data", "shop_socket", "shop_wal"]));
      assert.deepEqual(await state(), { db: "saved", uploads: "latest" });
      await shop.skep(must(/`skep (volume use .*)`/.exec(outcome)?.[1], outcome));
      assert.deepEqual(await state(), { db: "latest", uploads: "latest" });
    });

    it("lists the targets of --into", async () => {
      const { asked } = await shop.answer("volume restore shop_data --into staging_data", "n");
      assert.ok(
        ["staging_data", "staging_wal"].every((id) => listedIn(asked).includes(id)),
        asked,
      );
      assert.doesNotMatch(await shop.skep("volume ls --cluster"), /staging/);
    });

    describe("and the death of the host that the constraints name", () => {
      const pair = (stack: string, constraint: string) =>
        new DeployProject(cluster.first, stack, { "compose.yaml": pairWith(constraint) });

      /** The commands that `status` prints about these objects, except the alternatives that give up the data. */
      async function advice(prefix: string): Promise<string[]> {
        const { stdout } = await shop.run("status");
        const lines = [
          ...stdout
            .replaceAll(/\s+/g, " ")
            .matchAll(/"skep ((?:volume restore|service update) [^"]+)"/g),
        ].map(([, line = ""]) => line);
        return [...new Set(lines)].filter((line) => line.includes(` ${prefix}_`));
      }

      // Like an operator, this reads the status again after each command.
      async function followAdvice(
        prefix: string,
        first: "volume" | "service",
        services: string[],
      ): Promise<void> {
        const step = async () => {
          const lines = await advice(prefix);
          const line = lines.find((text) => text.startsWith(first)) ?? lines[0];
          if (line) await skep(cluster.first, ...must(shellWords(line), line));
          const containers = await Promise.all(
            services.map((name) => cluster.containersOf(name, alive)),
          );
          return containers.every(({ length }) => length > 0);
        };
        await until(`${services.join(" and ")} run`, 300_000, step, 1_000);
      }

      before(async () => {
        const host = must(cluster.workers[0], "h2");
        await shop.skep("node update --label-add disk=ssd h2");
        await pair("label", "node.labels.disk == ssd").skep(
          "stack deploy -c compose.yaml --resolve-image never label",
        );
        await shop.skep(
          `service create -d --no-resolve-image --name id_a --constraint node.id==${await nodeIdOf(host)} --constraint node.hostname!=h1 --mount src=id_data,dst=/data ${scriptImage.tag} sleep 9999`,
        );
        for (const stack of ["early", "late"]) await pair(stack, "node.hostname==h2").skep(deploy);
        for (const prefix of ["label", "id", "early", "late"]) {
          await mark(`${prefix}_a`, prefix);
          await shop.skep(`volume backup ${prefix}_data`);
        }
        await cutPower(host);
        alive = othersThan(cluster, host);
        await until("the advice", 180_000, async () => (await advice("id")).length === 2, 2_000);
      });

      it("lists each lost volume once with --all", async () => {
        const listed = listedIn((await shop.answer("volume restore --all", "n")).asked);
        assert.deepEqual([listed.length, new Set(listed).size], [8, 8]);
      });

      it("brings PostgreSQL back by the commands of `status`", async () => {
        await followAdvice("shop", "volume", ["shop_db", "shop_web"]);
        assert.deepEqual(await state(), { db: "latest", uploads: "latest" });
      });

      it("does so for a label of `stack deploy`, with the restore last", async () => {
        await followAdvice("label", "service", ["label_a", "label_b"]);
        assert.equal(await markerOf("label_b"), "label");
      });

      it("does so for an id of `service create`, whose other constraint stays", async () => {
        for (const line of await advice("id")) await shop.skep(line);
        assert.equal(await markerOf("id_a"), "id");
        assert.match(await shop.skep("service inspect id_a"), /node.hostname!=h1/);
      });

      it("lets a deploy with new constraints follow a restore on another node", async () => {
        await shop.skep("volume restore late_data --node h1");
        await pair("late", "node.hostname==h3").skep(deploy);
        assert.equal(await markerOf("late_b"), "late");
      });

      it("lets a restore end the wait of such a deploy", async () => {
        const project = pair("early", "node.hostname==h3");
        await project.skep(`${deploy} --detach`);
        const { asked, outcome } = await shop.answer("volume restore --all", "y");
        assert.deepEqual(listedIn(asked), ["early_data"]);
        assert.match(outcome, /early_data is on h3.*exit 0/s);
        await project.untilRelease(2, ({ State }) => State === "deployed");
        assert.equal(await markerOf("early_b"), "early");
      });
    });
  });
});
