import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { tryCommand } from "../../src/base/command.ts";

const main = fileURLToPath(new URL("../simulator/changes/main.js", import.meta.url));

describe("the commands of a team in the simulator", function () {
  this.timeout(0);
  it("change what they ask for, and nothing else", async () => {
    const required = "commit edit import set unset rollback docker tool preview overlap refusal";
    await simulate(["--seeds", "8", "--steps", "12"], required.split(" "));
  });

  it("change each service only from its own inputs", async () => {
    await simulate(
      ["--partial", "--seeds", "30"],
      [
        ...["partial deploy", "set", "unset", "pending", "stop", "start", "rollback", "stray"],
        ...["second stack", "run --build", "--no-build", "--build-arg"],
        ...["forgotten -f", "forgotten --env-file", "accepted file"],
      ],
    );
  });

  it("bring back no replaced value, and run no job unasked", async () => {
    await simulate(
      ["--rotations", "--seeds", "40", "--steps", "8"],
      [
        ...["env set", "secret update", "config update", "unset", "import", "run"],
        ...["stale copy", "replaced shell", "values:", "restore:", "restored"],
        ...["crashes", "bad migration", "cancel: --cancel", "cancel: console"],
        ...["skep", "--to", "service", "docker"].map((via) => `rollback: ${via}`),
      ],
    );
  });

  it("do harm only with an answer that names it, and are refused for nothing else", async () => {
    const outcomes = ["harmless", "refused", "answered"];
    await simulate(
      ["--answers", "--seeds", "24"],
      [
        ...["skep", "console", "docker"].flatMap((client) =>
          outcomes.map((text) => `${client}: ${text}`),
        ),
        ...["login:", "allow:", "data:", "file:", "commit:", "values:"],
        ...["key has stayed", "label has stayed", "rollback", "service rollback"],
      ],
    );
  });

  it("have the same findings and effects in the CLI and in the console", async () => {
    await simulate(
      ["--parity", "--seeds", "24"],
      [
        ...["deploy", "rollback", "scale", "image", "restart", "service rollback"],
        ...["drain", "activate", "remove", "env set", "rotate", "new login", "stop"],
        ...["deploy", "rollback", "service rollback"].flatMap((kind) => [
          `${kind}: refused`,
          `${kind} with answers`,
          `${kind}: warned`,
        ]),
        ...["deploy: failed", "drain: warned", "scale: failed", "image: warned"],
        ...["login:", "data:", "port:", "restore:"],
      ],
    );
  });

  it("avoid the known faults of partial changes", async () => {
    await simulate(["--example", "all"], ["partial deploy"]);
  });

  it("make no incident worse", async () => {
    await simulate(
      ["--incidents", "--seeds", "30"],
      [
        ...["push", "deploy", "update", "retry", "scale", "set", "rotate", "overlap", "lose node"],
        ...["rejected", "never healthy", "exits", "crashes", "crashes late"],
        ...["new format", "bad migration", "rollback: success", "service rollback: success"],
        ...[
          "outage",
          "new password",
          "old password",
          "periodic",
          "change port",
          "restart",
          "undo",
          "restore",
          "redeploy",
        ],
      ],
    );
  });
});

async function simulate(flags: readonly string[], requiredEvents: readonly string[]) {
  const { exitCode, stdout, stderr } = await tryCommand(process.execPath, [main, ...flags], {
    timeoutMs: 3_600_000,
  });
  assert.equal(exitCode, 0, stdout + stderr);
  assert.deepEqual(
    requiredEvents.filter((event) => !stdout.includes(`"${event}"`)),
    [],
  );
}
