import assert from "node:assert/strict";
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { readTextInRoot } from "../../../src/base/kernel/open-in-root.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";

const renamer = `
  const { renameSync } = require("fs");
  const { parentPort, workerData: path } = require("worker_threads");
  parentPort.postMessage("begun");
  for (let round = 0; round < 1e6; round += 1) {
    renameSync(path, path + "-moved");
    renameSync(path + "-moved", path);
  }`;

describe("opening a file in a container's root", () => {
  it("follows .. while other files are renamed", async () => {
    const root = tempFolder("in-root");
    writeFiles(root, { "etc/passwd": "root", other: "" });
    const worker = new Worker(renamer, { eval: true, workerData: `${root}/other` });
    try {
      await once(worker, "message");
      for (let round = 0; round < 5000; round += 1)
        assert.equal(readTextInRoot(root, "/etc/../etc/../etc/passwd", 10), "root");
    } finally {
      await worker.terminate();
    }
  });
});
