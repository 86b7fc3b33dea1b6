import assert from "node:assert/strict";
import { join } from "node:path";
import { failed, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { writeFiles } from "../../support/folders.ts";
import { Terminal } from "../../support/programs/terminal.ts";
import { until } from "../../support/until.ts";

const project = `services:
  db:
    image: base:1
    command: sleep 1000
    stop_signal: SIGKILL
    volumes: [data:/data]
volumes:
  data:
`;

describe("commands that delete data", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const remaining = async () =>
    `${await run("stack ls -q")}${await run("volume ls -q")}`.trim().split("\n");
  const all = ["shop", "shop_data", "uploads"];

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{ tag: "base:1" }] });
    const folder = join(cluster.first.host.stateDir, "shop");
    writeFiles(folder, { "compose.yaml": project });
    await run("volume create uploads");
    await run(`deploy -f ${folder}/compose.yaml`);
    await run("env set --no-deploy -p shop COLOUR=red");
    await until("the node's report", 60_000, async () =>
      (await run("volume ls --cluster -q")).includes("uploads"),
    );
  });
  after(() => cluster?.destroy());

  for (const [line, want] of Object.entries({
    "stack rm --volumes shop pr-7": /no such stack: pr-7; nothing was removed/,
    "stack rm --volumes --force --yes pr-7 shop": /no such stack: pr-7; nothing was removed/,
    "stack rm --volumes -p shop shop pr-7": /name one stack/,
    "volume rm uploads old": /no such volume on this node: old; nothing was removed/,
    "volume rm --cluster uploads old": /no such volume: old; nothing was removed/,
  })) {
    it(`delete nothing: ${line}`, async () => {
      assert.match(failed(line, await cluster.first.skep(...line.split(" "))), want);
      assert.deepEqual(await remaining(), all);
    });
  }

  it("let a script end stacks that are gone already", async () => {
    assert.match(await run("stack rm --volumes pr-7 pr-8"), /Nothing found in stack: pr-8/);
  });

  for (const [answer, want, left] of [
    ["", /Cancelled/, all],
    ["y", /Removed volume shop_data\s+Removed the stored variables/, ["uploads"]],
  ] as const) {
    it(`ask in a terminal, and follow the answer "${answer}"`, async () => {
      const command = `${binaries.skep} -H unix://${cluster.first.socket} stack rm --volumes shop`;
      const terminal = new Terminal(command, process.env);
      try {
        await terminal.type("", /Remove stack shop, .*\[y\/N\]/, 60_000);
        await terminal.type(`${answer}\r`, want, 120_000);
      } finally {
        terminal.close();
      }
      await until(left.join(), 60_000, async () => (await remaining()).join() === left.join());
    });
  }

  it("skip missing volumes with --force", async () => {
    await run("volume rm --force uploads old");
    assert.equal(await run("volume ls -q"), "");
  });
});
