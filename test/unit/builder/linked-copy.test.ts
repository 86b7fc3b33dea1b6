import assert from "node:assert/strict";
import { overlapOf } from "../../../src/builder/run/linked-copy.ts";

const file = { mode: 0o100644, uid: 0, gid: 0 };
const folder = { ...file, mode: 0o40755 };
const symlink = { ...file, mode: 0o120777 };

describe("the layer of COPY --link", () => {
  for (const [name, upper, lower, want] of [
    ["a file over another user's file", file, { ...file, uid: 5 }, "replace"],
    ["a symlink over a file", symlink, file, "replace"],
    ["a folder over an equal one", folder, folder, "merge"],
    ["a folder over a sticky one", folder, { ...folder, mode: 0o41777 }, "conflict"],
    ["a folder over another user's", folder, { ...folder, uid: 5 }, "conflict"],
    ["a folder over another group's", folder, { ...folder, gid: 5 }, "conflict"],
    ["a folder over a symlink", folder, symlink, "conflict"],
    ["a folder over a file", folder, file, "conflict"],
    ["a file over a folder", file, folder, "conflict"],
    ["a file over a symlink", file, symlink, "conflict"],
    ["a symlink over a symlink", symlink, symlink, "conflict"],
  ] as const) {
    it(`gives "${want}" for ${name}`, () => assert.equal(overlapOf(upper, lower), want));
  }
});
