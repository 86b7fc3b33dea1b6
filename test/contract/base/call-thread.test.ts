import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(
  new URL("../../support/programs/native-thread-main.js", import.meta.url),
);

describe("a thread that is loading native code", () => {
  const cases = [
    { name: "its idle time is over", given: "idle", want: 0, says: /^$/ },
    { name: "it is cancelled", given: "cancel", want: 0, says: /^$/ },
    { name: "that exits", given: "exit", want: 7, says: /^$/ },
    { name: "that has an uncaught error", given: "throw", want: 1, says: /Error: a bug/ },
  ];
  for (const { name, given, want, says } of cases) {
    it(`does not abort the process when ${name}`, () => {
      const { status, signal, stderr } = spawnSync(process.execPath, [program, given], {
        encoding: "utf8",
        timeout: 65_000,
      });
      assert.equal(signal ?? status, want, stderr);
      assert.match(stderr, says);
    });
  }
});
