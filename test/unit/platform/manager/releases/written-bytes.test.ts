import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import { aNode } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

/** Each service waits for the one before it, so no two steps share an entry of the log. */
function chain(count: number, value: string, lastImage = "web:1") {
  const task = { container: { env: [`A=${value.repeat(500)}`] } };
  const services = Array.from({ length: count }, (_, at) =>
    step(
      `s${at}`,
      at === count - 1 ? lastImage : "web:1",
      { task },
      at === 0 ? {} : { [`s${at - 1}`]: "service_started" },
    ),
  );
  return { services, origin: { requestId: value, compose: JSON.stringify(services) } };
}

async function bytesPerService(count: number, lastImage: string, state: string): Promise<number> {
  const cluster = new ReleaseCluster();
  await cluster.deploy(chain(count, "a"));
  const before = cluster.memory.proposer.bytes;
  assert.equal((await cluster.deploy(chain(count, "b", lastImage))).state, state);
  return (cluster.memory.proposer.bytes - before) / count;
}

function withManager(version: string): ReleaseCluster {
  const cluster = new ReleaseCluster();
  const description = { features: [], engine: { engineVersion: `28.2.2+skep.${version}` } };
  cluster.memory.seed("node", aNode({ id: "manager", role: "MANAGER", description }));
  return cluster;
}

const usesPatches = ({ view }: ReleaseCluster) =>
  must(view.cluster(), "the cluster").features.includes("release-patches");

describe("what a release writes to the log", () => {
  for (const [image, state] of [
    ["web:1", "RELEASE_DEPLOYED"],
    ["bad:1", "RELEASE_FAILED"],
  ] as const) {
    it(`grows in proportion to its services, up to ${state}`, async () => {
      const few = await bytesPerService(10, image, state);
      const many = await bytesPerService(20, image, state);
      assert.ok(many < few * 1.1, `${few} bytes for each of 10 services, ${many} for each of 20`);
    });
  }

  it("is whole beside an older manager, and gives the same releases either way", async () => {
    const [older, newer] = [withManager("0.3.0"), withManager("0.4.0")];
    for (const cluster of [older, newer]) {
      await cluster.deploy(chain(10, "a"));
      await cluster.control.createService({ spec: must(step("stray", "web:1").spec, "a spec") });
      await cluster.request(chain(10, "b", "bad:1"));
      await cluster.run(9);
    }
    assert.deepEqual([usesPatches(older), usesPatches(newer)], [false, true]);
    assert.ok(older.memory.proposer.bytes > 1.5 * newer.memory.proposer.bytes);
    assert.equal(newer.releases[0]?.state, "RELEASE_DEPLOYING");
    assert.match(String(newer.releases[0]?.warnings?.texts), /shop_stray/);
    assert.deepEqual(newer.releases, older.releases);

    const { store } = createMemoryStore();
    await store.stateMachine.restore(newer.memory.store.stateMachine.snapshot());
    assert.deepEqual(store.view().get("release", "shop/2"), newer.releases[0]);
    assert.deepEqual(await newer.finish(), await older.finish());
  });

  it("leaves the way to an older version open after a small deploy or a dry run", async () => {
    const cluster = new ReleaseCluster();
    await cluster.request({ ...chain(10, "a"), isDryRun: true });
    await cluster.request(chain(9, "a"));
    assert.equal(usesPatches(cluster), false);
  });
});
