import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import nodeModule from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { tempFolder } from "../../support/folders.ts";

const root = dirname(dirname(binaries.skep));
/** The directory of this build, with src/ and test/. */
const built = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))));

describe("the bundled command", () => {
  const folder = tempFolder("bundle");
  let bundle: string;

  before(() => {
    bundle = join(folder, "skep.cjs");
    const made = run(join(root, "scripts/bundle-cli.mjs"), built, bundle);
    assert.equal(made.status, 0, made.stderr);
  });

  function run(...args: string[]): { status: number | null; stdout: string; stderr: string } {
    const env = { ...process.env, SKEP_HOST: "unix:///does/not/exist" };
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env });
    return { status, stdout, stderr };
  }

  for (const line of [
    "--help",
    "service create --help",
    "service create --replicas x busybox",
    "stack config",
    "completion fish",
    "node ls",
    "__complete serv",
  ]) {
    it(`has the same output as the modules: skep ${line}`, () => {
      const words = line.split(" ");
      assert.deepEqual(run(bundle, ...words), run(join(built, "src/cli/main.js"), ...words));
    });
  }

  it("starts with a shell that passes the arguments on, but not the extra certificates", () => {
    const file = join(folder, "skep");
    const start = readFileSync(binaries.skep, "utf8").split("\n", 2);
    const probe =
      "console.log(JSON.stringify([process.argv.slice(2), process.env.NODE_EXTRA_CA_CERTS ?? null]))";
    writeFileSync(file, [...start, probe].join("\n"), { mode: 0o755 });
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: "/does/not/exist" };
    const words = ["--format", "a 'b' \"c\"", "", "$HOME", "--env-file", "/does/not/exist"];
    const { stdout, stderr } = spawnSync(file, words, { encoding: "utf8", env });
    assert.deepEqual([stderr, JSON.parse(stdout)], ["", [words, null]]);
  });

  it("gives the extra certificates back to its children", () => {
    const ssh = '#!/bin/sh\necho "has $NODE_EXTRA_CA_CERTS" >&2; exit 255\n';
    writeFileSync(join(folder, "ssh"), ssh, { mode: 0o755 });
    const env = {
      HOME: folder,
      PATH: `${folder}:${process.env["PATH"]}`,
      NODE_EXTRA_CA_CERTS: "/company.pem",
    };
    const { stderr } = spawnSync(binaries.skep, ["-H", "ssh://127.0.0.1:1", "node", "ls"], {
      encoding: "utf8",
      env,
    });
    assert.match(stderr, /has \/company\.pem/);
  });

  it("has a code cache that this version of Node accepts", () => {
    const script = new Script(nodeModule.wrap(readFileSync(bundle, "utf8")), {
      filename: bundle,
      cachedData: readFileSync(`${bundle}.code`),
    });
    assert.equal(script.cachedDataRejected, false);
  });
});
