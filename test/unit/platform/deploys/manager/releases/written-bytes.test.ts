import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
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

  it("gives whole releases, also in a snapshot", async () => {
    const cluster = new ReleaseCluster();
    await cluster.deploy(chain(10, "a"));
    await cluster.control.createService({ spec: must(step("stray", "web:1").spec, "a spec") });
    const request = chain(10, "b", "bad:1");
    await cluster.request(request);
    await cluster.run(9);
    const release = must(cluster.releases[0], "the release");
    assert.equal(release.state, "RELEASE_DEPLOYING");
    assert.match(String(release.warnings?.texts), /shop_stray/);
    assert.equal(release.origin?.compose, request.origin.compose);
    assert.deepEqual(
      release.steps.map(({ name }) => name),
      request.services.map((_, at) => `shop_s${at}`),
    );

    const { store } = createMemoryStore();
    await store.stateMachine.restore(cluster.memory.store.stateMachine.snapshot());
    assert.deepEqual(store.view().get("release", "shop/2"), release);
    assert.equal((await cluster.finish()).state, "RELEASE_FAILED");
  });
});
