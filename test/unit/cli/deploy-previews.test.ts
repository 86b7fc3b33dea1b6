import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { tempFolder } from "../../support/folders.ts";
import { allCommands, flagNames } from "../../support/manual/cli-commands.ts";

const main = fileURLToPath(new URL("../../../src/cli/main.js", import.meta.url));
const compose = `name: shop
services:
  db: {image: images.test/a}
  web: {image: images.test/a, depends_on: [db]}
  tool: {image: images.test/a, profiles: [tools]}`;

describe("stack config and stack diff", () => {
  let daemon: ControlDaemon;
  const folder = tempFolder("previews");
  const file = () => join(folder, "compose.yaml");

  before(async () => {
    daemon = await ControlDaemon.start();
    writeFileSync(file(), compose);
  });
  after(async () => {
    process.exitCode = 0; // `stack diff` sets it.
    await daemon.stop();
  });

  it("leave to deploy only the flags that concern the rollout", async () => {
    const flags = new Map(
      (await allCommands()).map((command) => [command.path, flagNames(command.command)]),
    );
    const own = flags.get("deploy")?.filter((flag) => !flags.get("stack diff")?.includes(flag));
    assert.deepEqual(own?.sort(), [
      "--accept",
      "--allow-downgrade",
      "--detach",
      "--dry-run",
      "--expires",
      "--ignore-traffic",
      "--no-queue",
      "--on-undo",
      "--renew-anon-volumes",
      "--wait-timeout",
      "--yes",
    ]);
  });

  for (const [words, want] of [
    [["--as-compose"], ["db", "web"]],
    [["--profile=tools"], ["db", "tool", "web"]],
    [["tool"], ["tool"]],
  ] as const) {
    it(`show ${want} for ${words.join(" ")}`, async () => {
      const args = [
        main,
        "-H",
        daemon.address,
        "stack",
        "config",
        "--format=json",
        "-f",
        file(),
        ...words,
      ];
      const { services } = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
      assert.deepEqual(new Set(Object.keys(services)), new Set(want));
      const flags = words.map((word) => (word.startsWith("-") ? word : `--service=${word}`));
      const { output } = await daemon.skep(
        "stack",
        "diff",
        "--resolve-image=never",
        "-f",
        file(),
        ...flags,
      );
      assert.deepEqual(output.match(/(?<=\+ service shop_)\w+/g)?.sort(), want, output);
    });
  }

  for (const line of [
    "config -c x --profile a",
    "config -c x web",
    "diff -c x --no-cache shop",
    "diff --pull shop 1",
  ]) {
    it(`refuse ${line}`, async () => {
      const { output, exitCode } = await daemon.skep("stack", ...line.split(" "));
      assert.match(output, /does not go with (-c|releases); name the files with -f/);
      assert.equal(exitCode, 125);
    });
  }
});
