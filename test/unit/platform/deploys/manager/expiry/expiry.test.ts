import assert from "node:assert/strict";
import { readLifetimeMs } from "../../../../../../src/api/syntax/lifetime.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { takeOver } from "../../../../../../src/manager/recovery/take-over.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { NodeClocks } from "../../../../../../src/platform/clocks/manager/node-clocks.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { named, ReleaseCluster, step } from "../releases/release-cluster.ts";

const dayMs = 86_400_000;
const labels = { [stackLabel]: "shop" };
const services = [step("web", "web:1")];
const copy = { services, lifetimeMs: 3 * dayMs };

describe("a stack with an expiry", () => {
  let cluster: ReleaseCluster;
  const expiry = () => cluster.view.get("expiry", "shop");
  const isThere = () => cluster.services.length > 0;

  async function begin(): Promise<void> {
    cluster = new ReleaseCluster();
    await cluster.run(1);
  }
  beforeEach(begin);

  /** A new leader hears the clocks of the two nodes, which are so many days ahead of its own. */
  async function onDay(first: number, second = first): Promise<void> {
    const { store, clock } = cluster.memory;
    const clocks = new NodeClocks({ store, clock, log: silentLogger });
    for (const [at, { id }] of [...cluster.view.all("node")].slice(0, 2).entries()) {
      clocks.report(id, clock.now() + (at === 0 ? first : second) * dayMs);
      await cluster.run(1);
    }
    await cluster.run(6);
  }

  function report(copies: readonly VolumeCopyInput[]): Promise<void> {
    return cluster.memory.store.update((tx) => {
      const node = must([...tx.all("node")][0], "a node");
      const volumes = { copies: copies.map((input) => ({ id: `copy-${input.name}`, ...input })) };
      const { description } = completeObject("node", {
        description: { ...node.description, volumes },
      });
      tx.update("node", { ...node, description });
    });
  }

  it("has a lifetime in days too", () => {
    const texts = ["3d", "1d12h", "0.5d", "90s", "never", "d", "3d ", "-1d", "999ms"];
    const want = [3 * dayMs, 1.5 * dayMs, dayMs / 2, 90_000, 0, ...Array(4).fill(undefined)];
    assert.deepEqual(texts.map(readLifetimeMs), want);
  });

  it("goes by the clocks of the nodes when they agree, and not by the leader's", async () => {
    await cluster.deploy(copy);
    await onDay(100);
    await onDay(102.9);
    await onDay(102.9, 900);
    assert.ok(isThere());
    await onDay(103.1);
    assert.deepEqual([isThere(), expiry(), cluster.releases], [false, undefined, []]);
  });

  it("must be new", async () => {
    await cluster.deploy({ services });
    await assert.rejects(cluster.request(copy), /only a new stack can get one/);
    assert.equal(expiry(), undefined);
  });

  const removed = async () => {
    await cluster.control.removeReleases({ stack: "shop" });
    await cluster.control.removeService({ ref: "shop_web" });
  };
  const survivor = { nodeId: "z", raftId: 9, address: "192.0.2.1:2377", certificatePem: "" };
  const onSecondDay: Record<string, [act: () => Promise<unknown>, lastDay: number]> = {
    "an unchanged deploy": [() => cluster.request(copy), 5],
    "a dry run": [() => cluster.request({ ...copy, isDryRun: true }), 3],
    "a deploy without the flag": [() => cluster.deploy({ services: [step("web", "web:2")] }), 3],
    "--expires never": [() => cluster.request({ services, lifetimeMs: 0 }), Infinity],
    "a removal and a plain deploy": [
      () => removed().then(() => cluster.deploy({ services })),
      Infinity,
    ],
    "a removal and Docker's deploy": [
      () =>
        removed().then(() => cluster.control.createService({ spec: services[0]?.spec ?? null })),
      Infinity,
    ],
    "a restore": [() => cluster.memory.store.update((tx) => takeOver(tx, survivor)), 5],
  };
  for (const [name, [act, lastDay]] of Object.entries(onSecondDay)) {
    it(`of three days lasts ${lastDay} after ${name} on the second`, async () => {
      await cluster.deploy(copy);
      await onDay(0);
      await act();
      for (const day of [2, 4, 6]) {
        await onDay(day);
        assert.equal(isThere(), day < lastDay, `day ${day}`);
      }
    });
  }

  it("takes only its own volumes along", async () => {
    const old = { name: "shop_old", labels };
    await report([old]);
    const { warnings } = await cluster.request(copy);
    assert.match(warnings.join(), /volume shop_old exists already, so it stays/);
    await cluster.finish();
    await report([
      old,
      ...["shop_data", "renamed", "shop_external", "shop_shared", "shop_lent"].map((name) => ({
        name,
        labels,
      })),
      { name: "shop_device", labels, state: "COPY_EXTERNAL" },
      { name: "shop_held", labels, containers: ["tool"] },
      { name: "shop_by_hand" },
      { name: "shop_eu_data", labels: { [stackLabel]: "shop_eu" } },
    ]);
    const mounting = (source: string) => ({
      global: {},
      task: {
        container: { image: "web:1", mounts: [{ type: "VOLUME" as const, source, target: "/d" }] },
      },
    });
    await cluster.control.createService({
      spec: { ...named("tool"), ...mounting("shop_external") },
    });
    await cluster.control.createService({
      spec: { ...named("web", "blog"), ...mounting("shop_shared") },
    });
    await cluster.memory.store.update((tx) =>
      tx.create("volume", {
        id: "shop_lent",
        name: "shop_lent",
        labels,
        users: [{ service: "blog_db" }],
      }),
    );
    await onDay(0);
    await onDay(4);
    const deleted = [...cluster.view.all("volume")].flatMap((volume) => volume.discardedCopyIds);
    assert.deepEqual(new Set(deleted), new Set(["copy-shop_data", "copy-renamed"]));
  });

  for (const [history, isKept] of [
    ["declared", false],
    ["declared, external", true],
    ["declared, external, unmounted", true],
    ["declared, external, declared", false],
    ["external by Docker", true],
  ] as const) {
    it(`${isKept ? "keeps" : "deletes"} after a plain removal a volume that was ${history}`, async () => {
      await report([{ name: "shop_data", labels }]);
      for (const how of history.split(", ")) {
        const volume = { labels: how === "declared" ? labels : {} };
        const mount = { type: "VOLUME" as const, source: "shop_data", target: "/d", volume };
        const container = { image: "web:1", mounts: how === "unmounted" ? [] : [mount] };
        const web = step("web", "web:1", { replicated: { replicas: 0 }, task: { container } });
        if (how.endsWith("Docker")) await cluster.control.createService({ spec: web.spec ?? null });
        else await cluster.deploy({ services: [web], answers: { names: ["data:web"] } });
      }
      await removed();
      await cluster.run(5);
      await cluster.control.endStack({ stack: "shop" });
      await cluster.run(5);
      const deleted = [...cluster.view.all("volume")].flatMap((volume) => volume.discardedCopyIds);
      assert.deepEqual([expiry(), deleted], [undefined, isKept ? [] : ["copy-shop_data"]]);
    });
  }

  const ends: Record<string, [act: () => Promise<unknown>, left: string[]]> = {
    "its date": [() => onDay(4), ["shop-eu"]],
    "stack rm --volumes": [() => cluster.control.endStack({ stack: "shop" }), ["shop-eu"]],
    "stack rm": [removed, ["shop", "shop-eu"]],
  };
  for (const [name, [act, left]] of Object.entries(ends)) {
    it(`leaves the variables of ${left.join(" and ")} after ${name}`, async () => {
      await cluster.deploy(copy);
      for (const stack of ["shop", "shop-eu"])
        await cluster.control.changeVariables({ stack, values: { KEY: "value" } });
      await onDay(0);
      await act();
      await cluster.run(10);
      assert.deepEqual(
        [...cluster.view.all("variables")].map(({ id }) => id),
        left,
      );
    });
  }

  it("ends wholly, after whichever write the leader changes", async () => {
    const annotations = { name: "shop_web", labels: { ...labels, "skep.routes": "pr.test:80" } };
    const tables = [
      "expiry",
      "release",
      "variables",
      "service",
      "task",
      "secret",
      "network",
      "certificate",
    ] as const;
    const counts = () => tables.map((table) => `${table} ${cluster.view.count(table)}`);
    for (let writes = 1; writes <= 6; writes += 1) {
      await begin();
      await cluster.memory.store.update((tx) => {
        for (const node of cluster.view.all("node")) {
          const description = node.description && { ...node.description, features: ["routes"] };
          tx.update("node", { ...node, description });
        }
      });
      const before = counts();
      await cluster.deploy({
        ...copy,
        services: [step("web", "get:200", { annotations })],
        networks: [named("default")],
        secrets: [{ ...named("key"), data: Buffer.from("k") }],
      });
      const issued = { expiresAt: toTimestamp(cluster.memory.clock.now() + 90 * dayMs) };
      await cluster.memory.store.update((tx) =>
        tx.create("certificate", { id: "pr.test", acme: { issued } }),
      );
      await cluster.control.changeVariables({ stack: "shop", values: { KEY: "value" } });
      await cluster.control.endStack({ stack: "shop" });
      await assert.rejects(cluster.request(copy), /is being removed/);
      cluster.killLeaderAfter(writes);
      await cluster.run(15);
      assert.deepEqual(counts(), before);
    }
  });
});
