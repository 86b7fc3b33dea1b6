import assert from "node:assert/strict";
import type { SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Level } from "level";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { notFoundExitCode, spawn } from "../../../src/base/spawn.ts";
import { tempFolder } from "../../support/folders.ts";

describe("a program that the daemon starts", () => {
  const home = tempFolder("home");
  const listFiles = ["-c", "ls /proc/$$/fd; true"];
  const outputOf = (file: string, args: string[], options: SpawnOptions = {}) =>
    text(must(spawn(file, args, options).stdout, "the output"));
  let database: Level;

  before(async () => {
    writeFileSync(join(home, ".bashrc"), "echo welcome\n");
    database = new Level(join(home, "database"));
    await database.open();
  });

  after(() => database.close());

  it("inherits no file of LevelDB from runCommand", async () => {
    assert.equal((await runCommand("sh", listFiles)).stdout, "0\n1\n2\n");
  });

  it("inherits from spawn only the descriptors that it is given", async () => {
    assert.equal(await outputOf("sh", listFiles), "0\n1\n2\n");
    const stdio: SpawnOptions["stdio"] = ["ignore", "pipe", "ignore", "pipe"];
    assert.equal(await outputOf("sh", listFiles, { stdio }), "0\n1\n2\n3\n");
  });

  it("has an exit code of its own if it is not installed", async () => {
    const [exitCode] = await once(spawn(join(home, "missing"), []), "close");
    assert.equal(exitCode, notFoundExitCode);
  });

  for (const variable of ["HOME", "BASH_ENV"]) {
    it(`runs no start-up file that ${variable} leads to, whose output would end up in rsync's stream`, async () => {
      const env = { [variable]: variable === "HOME" ? home : join(home, ".bashrc") };
      assert.equal(await outputOf("echo", ["data"], { env }), "data\n");
    });
  }

  it("gets a locale that is not installed, without a warning in its output", async () => {
    const child = spawn("printenv", ["LC_ALL"], { env: { ...process.env, LC_ALL: "xx_XX.UTF-8" } });
    const output = await Promise.all([text(child.stdout), text(child.stderr)]);
    assert.deepEqual(output, ["xx_XX.UTF-8\n", ""]);
  });

  it("is never started with node:child_process, which only clients may use", () => {
    const users = readdirSync("src", { recursive: true, encoding: "utf8" })
      .filter(
        (path) =>
          path.endsWith(".ts") && !/^(cli|client|operations|project\/checkout|gen)\//.test(path),
      )
      .filter((path) =>
        /import (?!type )[^;]*child_process"/.test(readFileSync(join("src", path), "utf8")),
      );
    assert.deepEqual(users, ["base/spawn.ts"]);
  });
});
