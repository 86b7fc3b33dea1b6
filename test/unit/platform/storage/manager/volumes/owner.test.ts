import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { VolumeOwner } from "../../../../../../src/gen/skep/VolumeOwner.ts";
import { nextOwner } from "../../../../../../src/platform/storage/manager/volumes/owner.ts";
import { VolumeCluster, withVolumes } from "../../../../../support/volumes/volume-cluster.ts";

const label = (stack: string): VolumeOwner => ({ stack, claim: "CLAIM_LABEL" });
const name = (stack: string): VolumeOwner => ({ stack, claim: "CLAIM_NAME" });
const use = (stack: string): VolumeOwner => ({ stack, claim: "CLAIM_USE" });

describe("the next owner of a volume", () => {
  for (const [title, owner, claims, want] of [
    ["is its first user", use(""), [use("a"), use("b")], use("a")],
    ["is the next user when that has left", use("a"), [use("b")], use("b")],
    ["is nobody when the use has ended", use("a"), [], use("")],
    ["is no stack beside an administrator's service", use("a"), [use("a"), use("")], use("")],
    ["is the stack whose name it has", use(""), [use(""), name("a")], name("a")],
    ["is the stack whose name fits best", name("a_eu"), [name("a")], name("a_eu")],
    ["is the stack that declares it", name("a"), [name("a"), label("b")], label("b")],
    ["stays while it mounts it", label("a"), [label("b"), use("a")], label("a")],
    ["stays while only guests mount it", label("a"), [name("b"), use("")], label("a")],
    ["is who declares it after the owner has left", label("a"), [label("b")], label("b")],
  ] as const) {
    it(title, () => {
      assert.deepEqual(nextOwner(owner, claims), want);
      assert.deepEqual(nextOwner(want, claims), want);
    });
  }
});

describe("the stored owner of a volume", () => {
  let cluster: VolumeCluster;
  const volume = () => must(cluster.view.get("volume", "bank_data"), "the volume");
  const of = (stack: string) => ({ [stackLabel]: stack });
  const deploy = (stack: string, labels = {}, volumes = ["bank_data"]) =>
    cluster.deploy(
      `${stack}_app`,
      withVolumes({ volumes, labels, more: { annotations: { labels: of(stack) } } }),
    );

  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  it("is inferred once for an old record, and outlasts the owner's services", async () => {
    await deploy("bank");
    await deploy("blog");
    await deploy("bank", {}, []);
    await cluster.memory.store.update((tx) => tx.update("volume", { ...volume(), owner: null }));
    await cluster.settle();
    assert.deepEqual(volume().owner, name("bank"));
    await cluster.control.removeService({ ref: "bank_app" });
    await cluster.settle(20_000);
    assert.deepEqual(volume().owner, name("bank"));
  });

  it("stays the stack that took it over, also when that makes it external", async () => {
    await deploy("bank", of("bank"));
    await deploy("bank", {}, []);
    await deploy("shop", of("shop"));
    await deploy("shop");
    await deploy("bank");
    assert.deepEqual([volume().owner, volume().labels], [label("shop"), of("shop")]);
  });

  it("can take back the schedule that it gave to an external volume", async () => {
    await deploy("shop", { "skep.backup": "@daily" });
    await deploy("shop");
    assert.deepEqual([volume().owner, volume().labels], [use("shop"), {}]);
  });
});
