import assert from "node:assert/strict";
import { VolumeDrivers } from "../../../../src/worker/volumes/volume-drivers.ts";
import { partOf } from "../../../support/tables.ts";

describe("a new volume whose name a plugin knows", () => {
  const rows = [
    ["belongs to that plugin by default", "", "owner"],
    ["is local on request", "local", undefined],
    ["belongs to the plugin that is named", "nfs:latest", "nfs"],
  ] as const;
  for (const [name, driver, want] of rows)
    it(name, async () => {
      const drivers = new VolumeDrivers(
        partOf({ mountpoint: () => "", create: async () => {} }),
        partOf({
          owner: async () => ({ name: "owner", isGlobal: false }),
          ensure: async (plugin: string) => ({ name: plugin, isGlobal: false }),
        }),
        partOf({ now: () => 0 }),
      );
      assert.equal((await drivers.create("data", { driver })).plugin?.name, want);
    });
});
