import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { until } from "../../support/until.ts";

const program = fileURLToPath(new URL("../../support/cluster/idle-host-main.js", import.meta.url));

describe("a test that is killed", function () {
  this.timeout(120_000);

  it("leaves neither hosts nor their processes", async () => {
    const test = spawn(process.execPath, [program], { stdio: ["ignore", "pipe", "inherit"] });
    const [line] = await once(test.stdout, "data");
    const [name, pid] = String(line).trim().split(" ");
    const paths = [`/run/netns/${name}`, `/tmp/${name}`];
    assert.ok(paths.every(existsSync));
    await until("the host's process", 60_000, () => commandOf(pid).startsWith("sleep"));
    test.kill("SIGKILL");
    await until("the host's removal", 60_000, () => !paths.some(existsSync));
    assert.equal(commandOf(pid), "");
  });
});

function commandOf(pid: string | undefined): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch {
    return ""; // It has ended.
  }
}
