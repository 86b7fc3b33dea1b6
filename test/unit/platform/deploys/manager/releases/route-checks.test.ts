import assert from "node:assert/strict";
import { timestampMs } from "../../../../../../src/model/time.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

function site(name: string, image: string, more: Record<string, string> = {}) {
  const { annotations } = named(name);
  const labels = { ...annotations.labels, "skep.routes": "shop.test:80", ...more };
  return { services: [step(name, image, { annotations: { ...annotations, labels } })] };
}

async function routedCluster(): Promise<ReleaseCluster> {
  const cluster = new ReleaseCluster();
  await cluster.memory.store.update((tx) => {
    for (const node of cluster.view.all("node")) {
      const description = node.description && { ...node.description, features: ["routes"] };
      tx.update("node", { ...node, description });
    }
  });
  return cluster;
}

describe("the routes of a release's new service", () => {
  for (const [before, after, failure] of [
    ["get:200", "get:500", /500 to Skep's GET of shop.test/],
    ["get:200", "get:0", /nothing to Skep's GET/],
    ["checked", "get:500", /500 to Skep's GET/],
    ["checked", "errors", /5xx to all visitors/],
    ["checked", "some-errors"],
    ["get:200", "get:404"],
    ["get:200", "checked"],
    ["get:200", "visited-get:500"],
    ["get:500", "get:501"],
    ["errors", "errors"],
  ] as const) {
    it(`${failure ? "undo" : "allow"} a renaming from ${before} to ${after}`, async () => {
      const cluster = await routedCluster();
      assert.equal((await cluster.deploy(site("old", before))).state, "RELEASE_DEPLOYED");
      const release = await cluster.deploy(site("new", after));
      assert.match(release.failure?.message ?? "", failure ?? /^$/);
      assert.deepEqual(cluster.services, [
        failure ? `old ${before} [${before}]` : `new ${after} [${after}]`,
      ]);
      assert.ok([...cluster.view.all("service")].every(({ isProbed }) => !isProbed));
    });
  }

  it("are judged across a change of the leader", async () => {
    for (let writes = 1; writes <= 12; writes += 1) {
      const cluster = await routedCluster();
      await cluster.deploy(site("old", "get:200"));
      cluster.killLeaderAfter(writes);
      assert.equal((await cluster.deploy(site("new", "get:500"))).state, "RELEASE_FAILED");
    }
  });

  it("do not fail a rollback", async () => {
    const cluster = await routedCluster();
    await cluster.deploy(site("old", "get:500"));
    await cluster.deploy(site("new", "get:200"));
    assert.equal((await cluster.deploy({ isRollback: true })).state, "RELEASE_DEPLOYED");
  });

  it("do not delay a first deploy", async () => {
    const endOf = async (image: string, labels = {}) =>
      timestampMs((await (await routedCluster()).deploy(site("web", image, labels))).endedAt);
    const unprobed = await endOf("get:200", { "skep.update-probe": "false" });
    for (const image of ["get:200", "get:500"]) assert.ok((await endOf(image)) <= unprobed + 50);
  });
});
