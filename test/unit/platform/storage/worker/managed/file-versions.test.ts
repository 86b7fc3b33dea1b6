import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  chooseVersion,
  type FileVersion,
  readVersions,
  setBase,
} from "../../../../../../src/platform/storage/worker/managed/file-versions.ts";

const written = (name: string, more: Partial<FileVersion> = {}): FileVersion => ({
  ...{ name, base: name, content: "of a task", isCandidate: true, isInUse: false, changedMs: 0 },
  ...more,
});
const unwritten = (name: string, more: Partial<FileVersion> = {}) =>
  written(name, { content: name, isCandidate: false, ...more });

const rows = [
  ["the project's in an empty volume", [], "new"],
  ["the project's in place of an unwritten one", [unwritten("old", { isInUse: true })], "new"],
  ["a written one", [written("old")], "old"],
  ["one that was written after the task was prepared", [written("old"), unwritten("new")], "old"],
  ["the project's if it has got the task's changes", [written("old", { content: "new" })], "new"],
  [
    "the one in use if the project has got its changes",
    [written("old", { content: "new", isInUse: true })],
    "old",
  ],
  ["that one after further writes", [written("old", { base: "new" })], "old"],
  [
    "the project's next one without further writes",
    [written("old", { base: "copied", content: "copied", isInUse: true })],
    "new",
  ],
  ["of those of 0.5.0, the one in use", [written("new"), written("old", { isInUse: true })], "old"],
  [
    "of those of 0.5.0, else the task's own",
    [written("old"), unwritten("new", { isCandidate: true })],
    "new",
  ],
  [
    "of those of 0.5.0, else the last one",
    [written("first"), written("old", { changedMs: 1 })],
    "old",
  ],
] as const;

describe("the writable file that a task gets", () => {
  for (const [name, found, want] of rows)
    it(`is ${name}`, () => assert.equal(chooseVersion(found, "new"), want));
});

describe("a file whose change the project has adopted", () => {
  it("keeps its original content if a task writes that back", async () => {
    const hashOf = (text: string) => createHash("sha256").update(text).digest("hex");
    const root = await mkdtemp(join(tmpdir(), "skep-versions-"));
    try {
      await mkdir(join(root, ".settled"));
      await writeFile(join(root, hashOf("off")), "off");
      await setBase(root, hashOf("off"), hashOf("on"));
      const versions = await readVersions(root, []);
      assert.equal(versions[0]?.content, hashOf("off"));
      assert.equal(chooseVersion(versions, hashOf("on")), hashOf("off"));
    } finally {
      await rm(root, { recursive: true });
    }
  });
});
