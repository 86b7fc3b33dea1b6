import assert from "node:assert/strict";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";

describe("the daemon's bundle", () => {
  it("uses no late package at the top level of a module", async () => {
    const bundle = join(import.meta.dirname, "../../../skep/skepd.cjs");
    const script = `process.on("exit", () => console.log(Object.keys(require.cache))); require(process.argv[1])`;
    const { stdout } = await runCommand(process.execPath, ["-e", script, bundle, "--version"]);
    assert.match(stdout, /skepd\.cjs/);
    assert.doesNotMatch(stdout, /dist\/skep\/lib\//);
  });
});
