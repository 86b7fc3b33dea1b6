import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { assertAccessible, TestBrowser, visit } from "../../support/console/test-browser.ts";
import { until } from "../../support/until.ts";

const stackFile = `services:
  db:
    image: ${scriptImage.tag}
    command: sh -c 'echo row >> /data/rows; exec sleep 1000'
    stop_signal: SIGKILL
    volumes: [db:/data, old:/old]
    deploy:
      placement: { constraints: [node.role==worker] }
      update_config: { order: start-first }
volumes:
  db: { labels: { skep.volume: stay } }
  old: { external: true }
`;

describe("the commands for the cluster's volumes", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let file: string;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] });
    file = join(cluster.first.host.stateDir, "compose.yml");
    writeFileSync(file, stackFile);
  });
  after(async () => await cluster?.destroy());

  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const refusal = async (line: string, daemon = cluster.first) =>
    failed(line, await daemon.skep(...line.split(" ")));
  const deploy = (flag: string) => `stack deploy -c ${file} --resolve-image never ${flag} shop`;

  it("show warnings and the volumes' nodes in a dry run", async () => {
    const output = await refusal(deploy("--dry-run"));
    assert.match(output, /volume shop_db would be created on node h2/);
    assert.match(output, /! with the update order start-first, two tasks will write/);
    assert.match(output, /volume old is external, but no node has it/);
  });

  it("list the volumes of other nodes", async () => {
    await run(deploy("--detach --accept data:db"));
    await cluster.converged("shop_db", 1);
    await until("the volume's size", 60_000, async () =>
      /^shop_db +h2 +\S+kB +shop_db +stay +ready$/m.test(await run("volume ls --cluster")),
    );
    assert.equal(await run("volume ls --cluster -q --filter policy=follow"), "old\n");
    assert.equal(await run("volume inspect --cluster -f {{.Hostname}} shop_db"), "h2\n");
  });

  it("refuse wrong input, and name the way out", async () => {
    for (const [line, want] of [
      [
        "volume rm shop_db",
        /not on this node, but on h2; use "skep volume rm --cluster shop_db" once .*use shop_db h2 --empty"/,
      ],
      ["volume inspect shop_db", /not on this node, but on h2/],
      ["volume rm --cluster shop_db", /service shop_db names it/],
      ["volume move shop_db nosuch", /node nosuch not found/],
      ["volume move nosuch self", /no node has a volume nosuch/],
      ["volume move shop_db self", /cannot move to node h1: /],
      ["volume use shop_db self", /node h1 has no copy of volume shop_db/],
    ] as const) {
      assert.match(await refusal(line), want);
    }
    assert.match(
      await refusal("volume ls --cluster", must(cluster.workers[0], "the worker")),
      /not a swarm manager/,
    );
  });

  it("say why a drain is blocked, while the task keeps running", async () => {
    const note = /volume shop_db is on node h2 and must move, but no node can take it/;
    assert.match(await refusal("node drain --wait h2"), note);
    assert.match(await run("service ps shop_db"), note);
    await cluster.converged("shop_db", 1);
  });

  it("agree with the console", async () => {
    const server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    const browser = await TestBrowser.launch();
    try {
      const page = await browser.open(await server.newAddress());
      await page.getByText("Live from").first().waitFor();
      for (const path of ["volumes", "services/shop_db", "nodes/h2"]) {
        await visit(page, path);
        await page
          .getByRole("heading", { level: 1, name: new RegExp(path.split("/").at(-1) ?? "", "i") })
          .waitFor();
        await page
          .getByRole("table", { name: "Volumes" })
          .getByText(/volume shop_db is on node h2/)
          .first()
          .waitFor();
        await assertAccessible(page, `volumes-${path.split("/")[0]}`);
      }
      browser.assertClean();
    } finally {
      await browser.close();
      await server.stop();
    }
  });

  it("move a volume by request, by a drain and by the user's choice of a copy", async () => {
    await run("node update --availability active h2");
    const create = "service create -d --no-resolve-image --name log --stop-signal SIGKILL";
    await run(`${create} --mount source=log,target=/log ${scriptImage.tag} sleep 1000`);
    await cluster.converged("log", 1);
    const nodeOfLog = async () =>
      (await run("volume inspect --cluster -f {{.Hostname}} log")).trim();
    const moveTo = (node: string) =>
      until(`the move to ${node}`, 60_000, async () => {
        const { exitCode, stdout } = await cluster.first.skep("volume", "move", "log", node);
        return exitCode === 0 && stdout; // It is refused until the node has reported the new volume.
      });
    await moveTo("h2");
    assert.match(await moveTo("h1"), /volume log is on h1\n$/);
    assert.match(await run("node drain --wait h1"), /volume log is on h2\n/);
    await run("node update --availability active h1");
    const list = await run("volume ls --cluster --filter name=log");
    const copy = must(/volume log has the copy (\w+) on h1/.exec(list)?.[1], list);
    await run(`volume use --copy ${copy} log h1`);
    assert.equal(await nodeOfLog(), "h1");
    await run("service rm log");
  });

  it("keep the volumes of a removed stack until they are pruned", async () => {
    assert.match(await run("stack rm --detach=false shop"), /Keeping volume shop_db/);
    const { stderr } = await cluster.first.skep("node", "drain", "--wait", "h2");
    assert.match(stderr, /h2 keeps the volumes old, shop_db, which no service names/);
    assert.match(
      await refusal("volume prune --cluster --all"),
      /shop_db: copy \w+ on h2.*confirm it with --force/s,
    );
    await run("volume prune --cluster --all --force");
    await until("no volumes", 30_000, async () => (await run("volume ls --cluster -q")) === "");
  });
});
