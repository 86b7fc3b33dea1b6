import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  copyIntoMount,
  markCopied,
  markCopyOutdated,
} from "../../../src/platform/storage/worker/managed/copy-into-mount.ts";
import {
  isUntouched,
  recordMountPoints,
  seedFiles,
} from "../../../src/worker/volumes/copies/untouched.ts";

describe("the data of a kept volume", () => {
  let root = "";
  const at = (path: string) => join(root, path);
  const destination = (isRetry = false) => ({
    isRetry,
    setAside: async (from: string, path: string) =>
      cpSync(from, at(`aside/${path}`), { recursive: true }),
    id: "new",
    folder: at("new"),
    mountPoints: ["sub/conf"],
    staging: at("staging"),
  });
  const copy = (isRetry = false) =>
    copyIntoMount(at("_data"), destination(isRetry), () => {}, new AbortController().signal);
  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), "skep-kept-"));
    for (const path of ["_data/sub", "new/sub"]) mkdirSync(at(path), { recursive: true });
    await seedFiles(at("_data"), async () => writeFileSync(at("_data/sub/file"), "given"));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  const rows = [
    { name: "a new folder", given: () => mkdirSync(at("_data/cache")), want: true },
    { name: "a new file", given: () => writeFileSync(at("_data/.new"), ""), want: false },
    { name: "a changed file", given: () => writeFileSync(at("_data/sub/file"), "x"), want: false },
    { name: "a removed file", given: () => rmSync(at("_data/sub/file")), want: false },
  ];
  for (const { name, given, want } of rows) {
    it(`${want ? "does not begin" : "begins"} with ${name}`, async () => {
      given();
      await seedFiles(at("_data"), async () => writeFileSync(at("_data/next"), "given"));
      assert.equal(await isUntouched(at("_data")), want);
    });
  }

  it("does not begin with a project file that only gets a new time", async () => {
    const path = at(`_data/${createHash("sha256").update("given").digest("hex")}`);
    await seedFiles(at("_data"), async () => writeFileSync(path, "given"));
    utimesSync(path, 1, 1);
    assert.equal(await isUntouched(at("_data")), true);
    writeFileSync(path, "other");
    assert.equal(await isUntouched(at("_data")), false);
  });

  it("is copied into a new mount until that is complete, and never afterwards", async () => {
    writeFileSync(at("new/.history"), "");
    assert.equal(await copy(), true);
    writeFileSync(at("new/sub/file"), "gi");
    assert.equal(await copy(), true);
    assert.equal(readFileSync(at("new/sub/file"), "utf8"), "given");
    await markCopied(at("_data"), destination());
    rmSync(at("new/sub/file"));
    assert.equal(await copy(), false);
  });

  it("does not begin with a mount point, until that is written", async () => {
    await recordMountPoints(at("_data"), ["conf", "sub/file"]);
    await recordMountPoints(at("_data"), ["later"]);
    writeFileSync(at("_data/conf"), "");
    assert.equal(await isUntouched(at("_data")), true);
    writeFileSync(at("_data/conf"), "x");
    assert.equal(await isUntouched(at("_data")), false);
  });

  it("is copied into a mount in which a file is mounted, and destroys no hidden file there", async () => {
    writeFileSync(at("new/sub/conf"), "");
    writeFileSync(at("new/.env"), "own");
    writeFileSync(at("_data/.env"), "kept");
    assert.equal(await copy(), true);
    const texts = ["new", "aside"].map((folder) => readFileSync(at(`${folder}/.env`), "utf8"));
    assert.deepEqual(texts, ["kept", "own"]);
  });

  it("replaces its copy from a failed deploy, and sets that aside", async () => {
    await copy();
    await markCopied(at("_data"), destination());
    writeFileSync(at("new/of-failed"), "x");
    await markCopyOutdated(at("_data"));
    assert.equal(await copy(true), true);
    assert.deepEqual(
      [readdirSync(at("new")), readdirSync(at("aside"))],
      [["sub"], ["of-failed", "sub"]],
    );
  });

  it("is not copied into a mount with files", async () => {
    writeFileSync(at("new/sub/own"), "");
    assert.deepEqual([await copy(true), readdirSync(at("new/sub"))], [false, ["own"]]);
  });
});
