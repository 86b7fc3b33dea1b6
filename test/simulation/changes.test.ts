import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { tryCommand } from "../../src/base/command.ts";

const main = fileURLToPath(new URL("../simulator/changes/main.js", import.meta.url));

describe("the commands of a team in the simulator", function () {
  this.timeout(0);
  it("change what they ask for, and nothing else", async () => {
    const { exitCode, stdout, stderr } = await tryCommand(
      process.execPath,
      [main, "--seeds", "8", "--steps", "12"],
      { timeoutMs: 3_600_000 },
    );
    assert.equal(exitCode, 0, stdout + stderr);
    const required =
      "commit edit import set unset rollback docker tool preview overlap refusal".split(" ");
    assert.deepEqual(
      required.filter((event) => !stdout.includes(`"${event}"`)),
      [],
    );
  });
});
