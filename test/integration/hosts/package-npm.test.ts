import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { npmEnvironment } from "../../support/programs/npm-environment.ts";
import { until } from "../../support/until.ts";

const root = dirname(dirname(binaries.skep));
/** An installation from git takes a minute alone, and several times as long beside six other test files. */
const timeoutMs = 1_200_000;

describe("the npm package", function () {
  this.timeout(2 * timeoutMs + 100_000); // One case makes two releases.
  let network: TestNetwork;
  let host: TestHost;

  before(async () => {
    network = await createHosts(1);
    const [first] = network.hosts;
    assert.ok(first);
    host = first;
  });

  after(async () => {
    await network?.destroy();
  });

  /** Runs npm with an empty folder, so that the package cannot use other installed packages. */
  async function install(name: string, ...words: string[]): Promise<string> {
    const prefix = join(host.stateDir, name);
    await npm(host.stateDir, "install", "--global", "--prefix", prefix, ...words);
    return join(prefix, "bin");
  }

  /** Starts the daemon, creates a cluster and stops the daemon. */
  async function works(folder: string): Promise<void> {
    const [skep, skepd] = [join(folder, "skep"), join(folder, "skepd")];
    assert.equal(await host.exec([skepd, "--version"]), `skepd ${skepVersion}\n`);
    const state = `${folder}/../state`;
    const socket = `unix://${host.stateDir}/npm.sock`;
    const daemon = host.spawn(
      skepd,
      [
        "-H",
        socket,
        "--data-root",
        `${state}/d`,
        "--exec-root",
        join(host.stateDir, "x"),
        "--ignore-problem=node-load",
        "--ignore-problem=disk-use",
        "--cgroup-parent",
        host.cgroup,
      ],
      { stdio: "ignore" },
    );
    const ended = new Promise((resolve) => daemon.once("exit", resolve));
    await until("the daemon's answer", 60_000, () =>
      host.exec([skep, "-H", socket, "version"]).then(
        (text) => text.includes(`Server: Skep ${skepVersion}`),
        () => false,
      ),
    );
    assert.match(
      await host.exec([skep, "-H", socket, "swarm", "init", "--advertise-addr", host.ip]),
      /is now a manager/,
    );
    assert.match(
      await host.exec([skep, "-H", socket, "node", "ls"]),
      new RegExp(`Leader +\\S+skep\\.${skepVersion}`),
    );
    const dashboard = new ConsoleProcess(["-H", socket], undefined, skep);
    try {
      assert.match(await (await fetch(await dashboard.newAddress())).text(), /<title>Skep/);
    } finally {
      await dashboard.stop();
    }
    daemon.kill("SIGTERM");
    assert.equal(await ended, 0);
  }

  it("runs from the tarball of npm pack, without further packages", async () => {
    const packed = join(host.stateDir, "packed");
    await mkdir(packed);
    const told = await npm(
      root,
      "pack",
      "--ignore-scripts",
      "--json",
      "--pack-destination",
      packed,
    );
    const [{ filename, files }] = JSON.parse(told) as [
      { filename: string; files: { path: string }[] },
    ];
    const strange = files.filter(
      ({ path }) => !/^(bin|dist\/skep|node_modules)\/|^[^/]+$/.test(path),
    );
    assert.deepEqual(strange, []);
    const bin = await install("from-tarball", "--offline", join(packed, filename));
    await rm(join(bin, "../lib/node_modules/skep/node_modules"), { recursive: true });
    await works(bin);
  });

  it("can be installed as the tutorial says, while npm blocks scripts and git addresses", async function () {
    if (!existsSync(join(root, ".git"))) this.skip();
    const [clone, prefix] = [join(host.stateDir, "skep"), join(host.stateDir, "from-clone")];
    await runCommand("git", ["clone", "--quiet", root, clone]);
    const env = { ...cachedNpm(), npm_config_ignore_scripts: "true", npm_config_allow_git: "none" };
    await runCommand("node", [join(clone, "scripts/install.mjs"), prefix], { env, timeoutMs });
    await rm(clone, { recursive: true });
    await works(join(prefix, "bin"));
    await assertNamesCommit(join(prefix, "bin"));
  });

  it("is released with the same bytes each time", async function () {
    if (!existsSync(join(root, ".git"))) this.skip();
    const sums: string[] = [];
    const cwd = join(host.stateDir, "release");
    for (const setting of ["umask 022; TZ=UTC", "umask 077; TZ=Asia/Tokyo"]) {
      const script = `${setting} node "$0/scripts/make-release.mjs" "$1"`;
      await runCommand("sh", ["-c", script, root, cwd], { env: cachedNpm(), timeoutMs });
      sums.push(await readFile(join(cwd, "SHA256SUMS"), "utf8"));
    }
    assert.equal(sums[0], sums[1]);
    const archive = `skep-${skepVersion}.tgz`;
    const packages = ["amd64", "arm64"].map((name) => `skep_${skepVersion}_${name}.deb`);
    assert.equal(
      (await runCommand("sha256sum", ["--check", "SHA256SUMS"], { cwd })).stdout,
      [archive, ...packages, "skep.cdx.json"].map((name) => `${name}: OK\n`).join(""),
    );
    const bin = await install("from-release", "--offline", join(cwd, archive));
    await works(bin);
    await assertNamesCommit(bin);
  });

  it("can be installed from git", async function () {
    if (!existsSync(join(root, ".git"))) this.skip();
    // The packages for the build are in npm's cache, since this checkout has installed the same.
    const bin = await install(
      "from-git",
      "--prefer-offline",
      "--allow-git=all",
      `git+file://${root}`,
    );
    await works(bin);
    await assertNamesCommit(bin);
  });
});

async function assertNamesCommit(bin: string): Promise<void> {
  const head = await runCommand("git", ["-C", root, "rev-parse", "HEAD"]);
  const told = await tryCommand(join(bin, "skep"), ["-H", `unix://${bin}/none`, "version"]);
  assert.match(told.stdout, new RegExp(`Git commit: +${head.stdout.slice(0, 8)}\n`));
}

function cachedNpm(): NodeJS.ProcessEnv {
  return { ...npmEnvironment(), npm_config_prefer_offline: "true" };
}

async function npm(cwd: string, ...words: string[]): Promise<string> {
  return (await runCommand("npm", words, { cwd, env: npmEnvironment(), timeoutMs })).stdout;
}
