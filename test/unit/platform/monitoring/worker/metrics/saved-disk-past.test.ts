import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type {
  StrainRecord,
  StrainRecordInput,
} from "../../../../../../src/gen/skep/StrainRecord.ts";
import { PressureTracker } from "../../../../../../src/platform/monitoring/worker/metrics/pressure-tracker.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { DiskHealth } from "../../../../../../src/worker/pressure/disk-health.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../../../../support/folders.ts";

const codec = messageCodec<StrainRecordInput, StrainRecord>("StrainRecord");
const span = { lengthMs: 1, lowBytes: 1, highBytes: 1 };
const forecast = { bytesPerMs: 1, windowMs: 1, ageMs: 0 };

describe("the saved past of disks", () => {
  it("loses each disk with impossible numbers at a restart", async () => {
    const disks = [
      { folder: "sound", spans: [span], forecast },
      { folder: "no forecast", spans: [span] },
      { folder: "empty span", spans: [{ ...span, lengthMs: 0 }] },
      { folder: "low above high", spans: [{ ...span, lowBytes: 2 }] },
      { folder: "no growth", forecast: { ...forecast, bytesPerMs: 0 } },
      { folder: "no window", forecast: { ...forecast, windowMs: 0 } },
      { folder: "negative age", forecast: { ...forecast, ageMs: -1 } },
    ];
    const file = `${tempFolder("past")}/strains`;
    writeFileSync(file, codec.encode({ disks }));
    const deps = { clock: new FakeClock(), log: silentLogger };
    const watch = new PressureTracker(file, {
      ...deps,
      ignoredStrains: [],
      disk: new DiskHealth(deps),
    });
    await watch.load();
    await watch.save();
    assert.deepEqual(
      codec.decode(readFileSync(file)).disks.map(({ folder }) => folder),
      ["sound", "no forecast"],
    );
  });
});
