import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";

// This daemon accepts releases, and never carries them out.
describe("a command that waits for a release", () => {
  let daemon: ControlDaemon;
  const deploy = "deploy -p shop -f - --resolve-image never";
  const goesOn = /goes on with release 1\s+`skep stack history shop 1 --wait`/;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
  });
  afterEach(() => daemon.stop());

  async function assertEnd(command: string, code: 130 | 141, message: RegExp): Promise<void> {
    const child = spawn(binaries.skep, ["-H", daemon.address, ...command.split(" ")], {
      timeout: 60_000,
    });
    child.stdin.on("error", () => {}).end("services: {web: {image: i}}");
    if (code === 141) child.stdout.destroy();
    child.stdout.on("data", (data) => {
      if (!child.killed && /Deploying release|Undoing|overall progress/.test(String(data)))
        child.kill("SIGINT");
    });
    const [chunks, [got]] = await Promise.all([child.stderr.toArray(), once(child, "exit")]);
    assert.match(chunks.join(""), message);
    assert.equal(got, code);
  }

  it("fails at Ctrl-C or a closed pipe, and says how to wait again", async () => {
    await assertEnd(deploy, 130, goesOn);
    await assertEnd("stack history shop 1 --wait", 141, goesOn);
    await assertEnd("rollback shop", 130, goesOn);
  });

  it("exits with 130 also if Ctrl-C merely ends its waiting", () =>
    assertEnd("service create --no-resolve-image busybox", 130, /^$/));

  it("fails if its pipe is closed before the release", () =>
    assertEnd(deploy, 141, /nothing was deployed/));
});
