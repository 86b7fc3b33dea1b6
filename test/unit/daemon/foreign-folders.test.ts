import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { checkForeignFolders } from "../../../src/daemon/config/foreign-folders.ts";
import { tempFolder } from "../../support/folders.ts";

describe("a data root", () => {
  let dataRoot: string;
  beforeEach(() => {
    dataRoot = tempFolder("root");
  });

  const rows = [
    { given: ["lost+found/1", "notes.txt", "volumes/db/_data/rows"], want: [] },
    { given: ["ip-reach", "image/index.json"], want: [] },
    { given: ["swarm/member.json"], want: [] },
    { given: ["engine-id", "volumes/metadata.db"], want: ["refusal"] },
    { given: ["build/cache/main.o"], want: ["refusal"] },
    { given: ["swarm/stack.yml"], want: ["refusal"] },
    { given: ["reserve"], want: ["refusal"] },
    { given: ["ip-reach", "volumes/metadata.db"], want: ["warning"] },
  ];
  for (const { given, want } of rows) {
    it(`with ${given.join(", ")} gives ${want[0] ?? "no message"}`, () => {
      mkdirSync(join(dataRoot, "swarm/certificates"), { recursive: true });
      for (const path of given.map((name) => join(dataRoot, name))) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, "");
      }
      assert.deepEqual(
        Object.keys(checkForeignFolders({ dataRoot, execRoot: join(dataRoot, "run") })),
        want,
      );
    });
  }
});
