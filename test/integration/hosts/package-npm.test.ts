import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { npmEnvironment } from "../../support/programs/npm-environment.ts";
import { until } from "../../support/until.ts";

const root = dirname(dirname(binaries.skep));

describe("the npm package", function () {
  this.timeout(1_300_000);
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

  it("runs from a tarball without further packages", async () => {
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
    const strange = files.filter(({ path }) => !/^(bin|dist\/skep)\/|^[^/]+$/.test(path));
    assert.deepEqual(strange, []);
    await works(await install("from-tarball", "--offline", join(packed, filename)));
  });

  it("can be installed from git", async function () {
    if (!existsSync(join(root, ".git"))) this.skip();
    // The packages for the build are in npm's cache, since this checkout has installed the same.
    await works(await install("from-git", "--prefer-offline", `git+file://${root}`));
  });
});

// An installation from git takes a minute alone, and several times as long beside six other test files.
async function npm(cwd: string, ...words: string[]): Promise<string> {
  return (await runCommand("npm", words, { cwd, env: npmEnvironment(), timeoutMs: 1_200_000 }))
    .stdout;
}
