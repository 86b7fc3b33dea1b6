import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import {
  checkRollback,
  checkStackEdit,
} from "../../../../../../src/platform/storage/manager/handover/check-edit.ts";
import { VolumeCluster } from "../../../../../support/volumes/volume-cluster.ts";

const plain = { type: "VOLUME", source: "rows", target: "/data" } as const;
const deleted = /^service db gets volume rows at \/data, which has been deleted.* that data$/;

describe("a rollback to a volume that was taken from its service", () => {
  let cluster: VolumeCluster;
  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  const rows: [string, MountInput, isRemoved: boolean, isWarned: boolean][] = [
    ["warns if that was deleted", plain, true, true],
    ["says nothing if that is there", plain, false, false],
    [
      "says nothing of a cache",
      { ...plain, volume: { labels: { "skep.volume": "cache" } } },
      true,
      false,
    ],
    [
      "says nothing of a share",
      { ...plain, volume: { driverOptions: { device: ":/rows" } } },
      false,
      false,
    ],
  ];
  for (const [name, mount, isRemoved, isWarned] of rows) {
    it(name, async () => {
      for (const mounts of [[mount], []])
        await cluster.deploy("db", { task: { container: { image: "db:1", mounts } } });
      if (isRemoved) await cluster.control.removeVolume({ ref: "rows", copy: "" });
      const service = must(cluster.view.byName("service", "db"), "the service");
      const specs = [must(service.previousSpec, "the former spec")];
      const ofStack = (isRollback: boolean) =>
        checkStackEdit(cluster.view, "", specs, [], { isRollback });
      const { warnings, changes } = ofStack(true);
      for (const texts of [
        checkRollback(cluster.view, service, must(service.previousSpec, "the spec")),
        warnings,
        changes,
      ])
        assert.match(texts.join(), isWarned ? deleted : /^$/);
      assert.deepEqual(ofStack(false).warnings, []);
    });
  }
});
