import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { timestampMs } from "../../../../../../src/model/time.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const monitorMs = 20_000;
const watched = {
  task: { container: { healthcheck: { test: ["CMD", "true"] } } },
  update: { parallelism: 1, monitor: { seconds: monitorMs / 1000 } },
};
const stack = (db: string, web: string, replicas = 1) => ({
  services: [
    step("db", db, { ...watched, replicated: { replicas } }),
    step("web", web, watched, { db: "service_healthy" }),
  ],
});

describe("a service that waits for a healthy one", () => {
  it("begins after its last new task, and both are watched at the same time", async () => {
    const cluster = new ReleaseCluster();
    await cluster.deploy(stack("db:1", "web:1", 2));
    const { state, steps, endedAt } = await cluster.deploy(stack("db:2", "web:2", 2));
    assert.equal(state, "RELEASE_DEPLOYED");
    assert.deepEqual(cluster.started.slice(3), ["db:2", "db:2", "web:2"]);
    const webMs = timestampMs(must(steps[1], "web").begunAt);
    assert.ok(webMs - timestampMs(steps[0]?.begunAt) < monitorMs);
    assert.ok(timestampMs(endedAt) - webMs > monitorMs);
  });

  it("goes back if the other one fails while it is watched", async () => {
    const cluster = new ReleaseCluster();
    await cluster.deploy(stack("db:1", "web:1"));
    cluster.isHealed = true;
    await cluster.request(stack("db-bad:2", "web:2"));
    await cluster.run(15);
    assert.ok(cluster.started.includes("web:2"));
    cluster.isHealed = false;
    assert.equal((await cluster.finish()).state, "RELEASE_FAILED");
    assert.deepEqual(cluster.services, ["db db:1 [db:1]", "web web:1 [web:1]"]);
  });
});
