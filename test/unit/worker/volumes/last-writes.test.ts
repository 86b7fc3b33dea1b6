import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "../../../../src/base/clock.ts";
import { LastWrites } from "../../../../src/worker/volumes/copies/last-writes.ts";
import { until } from "../../../support/until.ts";

describe("the last write to a copy", () => {
  let dataPath = "";
  const file = () => join(dataPath, "rows");
  const scan = async (state: "COPY_ASIDE" | "COPY_ACTIVE" = "COPY_ASIDE") => {
    const writes = new LastWrites(systemClock, () => {});
    const copy = { id: "c", state, sinceMs: 1, dataPath };
    await writes.scanNext([copy]);
    return writes.of(copy);
  };
  beforeEach(() => {
    dataPath = mkdtempSync(join(tmpdir(), "skep-last-writes-"));
    writeFileSync(file(), "row");
    utimesSync(dataPath, 1_000, 1_000);
  });
  afterEach(() => rmSync(dataPath, { recursive: true, force: true }));

  it("is the time at which a file with an old date has arrived", async () => {
    utimesSync(file(), 2_000.5, 2_000.5);
    assert.equal(await scan(), Number(statSync(file(), { bigint: true }).ctimeMs));
  });

  it("is not the date of a file from the future", async () => {
    utimesSync(file(), 2 ** 31 - 1, 2 ** 31 - 1);
    assert.equal(await scan(), Number(statSync(file(), { bigint: true }).ctimeMs));
  });

  it("is not the ctime of the top folder", async () => {
    utimesSync(file(), 2 ** 31 - 1, 2 ** 31 - 1);
    const ctimeMs = (path: string) => Number(statSync(path, { bigint: true }).ctimeMs);
    await until("the folder has a later ctime", 10_000, () => {
      utimesSync(dataPath, 1_000, 1_000);
      return ctimeMs(dataPath) > ctimeMs(file());
    });
    assert.equal(await scan(), ctimeMs(file()));
  });

  it("is unknown for an active copy, and if the scan fails", async () => {
    assert.equal(await scan("COPY_ACTIVE"), undefined);
    rmSync(dataPath, { recursive: true });
    assert.equal(await scan(), undefined);
  });
});
