import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodesOf, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

/** The daemon listens for SIGPWR as soon as its start has begun. */
const injectedBugs = `
process.on("SIGUSR2", () => void Promise.reject(new Error("injected later")));
process.on("newListener", (event) => {
  if (event === "SIGPWR") Promise.reject(new Error("injected during the start"));
});`;

describe("an unhandled rejection in the daemon", function () {
  this.timeout(120_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      async prepare(daemon) {
        const file = join(daemon.host.stateDir, "bugs.cjs");
        writeFileSync(file, injectedBugs);
        daemon.prefix = ["env", `NODE_OPTIONS=--require=${file}`];
      },
    });
  });
  after(() => cluster?.destroy());

  async function assertLoggedAndServing(message: string): Promise<void> {
    const line = new RegExp(`"level":50.*${message}.*"msg":"unhandled rejection"`);
    await until(message, 30_000, () => line.test(readFileSync(cluster.first.logFile, "utf8")));
    assert.equal((await nodesOf(cluster.first))[0]?.Status.State, "ready");
  }

  it("is logged, and does not end the start", () =>
    assertLoggedAndServing("injected during the start"));

  it("is treated in the same way later", async () => {
    cluster.first.signal("SIGUSR2");
    await assertLoggedAndServing("injected later");
  });
});
