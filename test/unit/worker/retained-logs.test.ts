import assert from "node:assert/strict";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { RetainedLogs } from "../../../src/worker/logs/retained-logs.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";

describe("the retained logs of a restarted daemon", () => {
  it("are deleted if their record is missing, but not if it cannot be read", async () => {
    const folder = tempFolder("logs");
    const recordOf = (name: string) => join(folder, name, "task.json");
    for (const name of ["damaged", "inaccessible", "missing"]) mkdirSync(join(folder, name));
    writeFileSync(recordOf("damaged"), "{");
    symlinkSync("task.json", recordOf("inaccessible")); // Each access fails with ELOOP.
    const logs = new RetainedLogs(folder, { clock: new FakeClock(), log: silentLogger });
    logs.start();
    await logs.stop();
    assert.deepEqual(readdirSync(folder).sort(), ["damaged", "inaccessible"]);
  });
});
